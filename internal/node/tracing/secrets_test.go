package tracing_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"

	"github.com/ringfleet/ringfleet/internal/node/tracing"
)

func TestLogLacksThePathOfTheCollector(t *testing.T) {
	for _, handler := range []http.HandlerFunc{
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(w http.ResponseWriter, r *http.Request) { http.Error(w, "no "+r.RequestURI, http.StatusNotFound) },
		func(w http.ResponseWriter, r *http.Request) { http.Error(w, "no "+r.RequestURI, http.StatusBadGateway) },
	} {
		collector := httptest.NewServer(handler)
		defer collector.Close()
		exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL(collector.URL+"/sesame/v1/traces"),
			otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}))
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		tracer := open(t, tracing.Config{Exporter: exporter, Ratio: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		tracer.Invitation(id(1), time.Now(), time.Now(), nil)
		if err := tracer.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if text := log.String(); !strings.Contains(text, "could not be exported") || strings.Contains(text, "sesame") {
			t.Errorf("the log is %q", text)
		}
	}
}
