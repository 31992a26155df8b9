package setting

import (
	"errors"
	"io"
	"testing"
)

func TestNames(t *testing.T) {
	defer UseFlags(nil)
	err := Errorf("ringfleet", "{SpoolDir} %s: %w: set {Cluster.Name}", "/{SpoolDir}", io.EOF)
	if got, want := err.Error(), "ringfleet: SpoolDir /{SpoolDir}: EOF: set Cluster.Name"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if e, ok := errors.AsType[*Error](err); !ok || e.Field() != "SpoolDir" || !errors.Is(err, io.EOF) {
		t.Errorf("%#v does not have its field and its cause", err)
	}
	UseFlags(map[string]string{"SpoolDir": "--spool-dir"})
	got := Text("set {SpoolDir} to %s, or {Other}", "{SpoolDir}")
	if want := "set --spool-dir to {SpoolDir}, or Other"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
