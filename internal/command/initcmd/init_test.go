//go:build unix

package initcmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStepsForTheProgram(t *testing.T) {
	for mode, private := range map[fs.FileMode]bool{0o750: true, 0o755: false} {
		c := &Command{Program: filepath.Join(t.TempDir(), "ringfleet")}
		if err := create(c.Program, mode, ""); err != nil {
			t.Fatal(err)
		}
		if steps := c.render("next-steps.txt"); strings.Contains(steps, "sudo chmod 755 "+c.Program+"\n") != private {
			t.Errorf("the steps for the mode %v are\n%s", mode, steps)
		}
	}
	for program, temporary := range map[string]bool{filepath.Join(os.TempDir(), "ringfleet"): true, usualProgram: false} {
		if steps := (&Command{Program: program}).render("next-steps.txt"); strings.Contains(steps, "reboot") != temporary {
			t.Errorf("the steps for %s are\n%s", program, steps)
		}
	}
}

func TestUnitNeedsOnlyTheShell(t *testing.T) {
	for line := range strings.Lines((&Command{Program: usualProgram}).render("ringfleet.service")) {
		present := strings.Contains(line, "="+usualProgram) || strings.Contains(line, "=/bin/sh ")
		if strings.HasPrefix(line, "Exec") && !present {
			t.Errorf("a minimal system may lack the program in %s", line)
		}
	}
}
