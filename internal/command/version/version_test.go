package version

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersion(t *testing.T) {
	const revision = "0123456789abcdef0123456789abcdef01234567"
	vcs := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: revision}, {Key: "vcs.modified", Value: modified}}
	}
	for name, tt := range map[string]struct {
		info         *debug.BuildInfo
		commit, line string
	}{
		"go install": {&debug.BuildInfo{Main: debug.Module{Version: "v1.2.3"}}, "", "ringfleet v1.2.3, go"},
		"a clone": {
			&debug.BuildInfo{Main: debug.Module{Version: "v1.2.4-0.20260101000000-0123456789ab"}, Settings: vcs("false")},
			"0123456789ab", "ringfleet v1.2.4-0.20260101000000-0123456789ab (commit 0123456789ab), go",
		},
		"a changed clone": {
			&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}, Settings: vcs("true")}, "0123456789ab+modified",
			"ringfleet commit 0123456789ab+modified, go",
		},
		"go run":  {&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, "", "ringfleet development build, go"},
		"no info": {nil, "", "ringfleet development build, go"},
	} {
		commit, module := read(tt.info, tt.info != nil)
		if got := line("ringfleet", commit, module); commit != tt.commit || !strings.HasPrefix(got, tt.line) {
			t.Errorf("%s: commit %q, %q; want %q, %q…", name, commit, got, tt.commit, tt.line)
		}
	}
}
