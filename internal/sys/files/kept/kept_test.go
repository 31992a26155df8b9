package kept_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/internal/sys/files/kept"
)

func TestAllCallersGetTheFirstValue(t *testing.T) {
	dir := t.TempDir()
	values := make([]string, 20)
	var callers sync.WaitGroup
	for i := range values {
		callers.Go(func() {
			var err error
			if values[i], err = kept.Value(filepath.Join(dir, "key"), fmt.Sprint("value", i)); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	files, err := os.ReadDir(dir)
	if values = slices.Compact(values); len(values) != 1 || values[0] == "" || len(files) != 1 {
		t.Errorf("got the values %q and the files %v: %v", values, files, err)
	}
}
