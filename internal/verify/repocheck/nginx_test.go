package repocheck

import (
	"os"
	"strings"
	"testing"
)

func TestNginxExampleLogsNoLinks(t *testing.T) {
	config, err := os.ReadFile("../../../deploy/nginx/nginx.conf")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(string(config), " location ") {
		if strings.Contains(block, "proxy_pass ") && !strings.Contains(block, "error_log /dev/null;") {
			t.Errorf("errors would name the links of pushes in the location %s", block)
		}
	}
}
