package osproc_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/osproc"
)

const childVariable = "RINGFLEET_OSPROC_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) == "" {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Println("ready")
	<-ctx.Done()
	os.Exit(7)
}

// TestStop: Stop lets a child process in its own group end normally.
func TestStop(t *testing.T) {
	child := exec.CommandContext(t.Context(), os.Args[0]) //nolint:gosec // runs this test binary
	child.Env = append(os.Environ(), childVariable+"=yes")
	child.SysProcAttr = osproc.Group()
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		t.Fatalf("the child printed %q, %v", line, err)
	}
	if err := osproc.Stop(child.Process); err != nil {
		t.Fatal(err)
	}
	if err := child.Wait(); child.ProcessState.ExitCode() != 7 {
		t.Errorf("the child ended with %v", err)
	}
}

// TestCPUTime keeps the CPU busy until CPUTime grows.
func TestCPUTime(t *testing.T) {
	before, begun := osproc.CPUTime(), time.Now()
	for osproc.CPUTime() <= before {
		if time.Since(begun) > time.Minute {
			t.Fatal("a busy process uses no CPU time")
		}
	}
}
