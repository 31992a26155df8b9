package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
)

const (
	kamailioName = "Kamailio, best case"
	kamailioPath = "/usr/sbin/kamailio"
)

//go:embed kamailio.cfg
var kamailioConfig []byte

// kamailio returns Debian's Kamailio. It plays only whole calls on one node, because SIP has no handshake without the
// descriptions, and because several nodes would need a shared database of registrations.
func kamailio() server {
	return server{
		name: kamailioName, program: program{file: kamailioPath}, args: kamailioArgs, ready: listens, connect: connectSIP,
		plays: func(s *setup) bool { return s.kind.whole && s.kind.tls == nil && s.nodes == 1 },
	}
}

func writeKamailioConfig(dir string) (path string, err error) {
	path = filepath.Join(dir, "kamailio.cfg")
	return path, os.WriteFile(path, kamailioConfig, 0o600)
}

func kamailioArgs(dir string, self int, all []place, _ kind) ([]string, error) {
	config, err := writeKamailioConfig(dir)
	return []string{
		"-f", config, "-Y", dir, "-l", "tcp:" + all[self].client,
		"-DD",                                // fork the workers, but stay in the foreground
		"-N", strconv.Itoa(runtime.NumCPU()), // workers for TCP
		"-m", "1024", "-M", "32", // megabytes of shared memory, and of each process's own memory
	}, err
}

// checkKamailio returns an error if Kamailio or one of the modules in its settings is missing.
func checkKamailio(ctx context.Context, dir string) error {
	config, err := writeKamailioConfig(dir)
	if err != nil {
		return err
	}
	check := exec.CommandContext(ctx, kamailioPath, "-c", "-f", config, "-Y", dir, "-l", "tcp:127.0.0.1")
	if out, err := check.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot run Kamailio: install Debian's packages kamailio and kamailio-websocket-modules, "+
			"or select other servers with --only: %w\n%s", err, out)
	}
	return nil
}
