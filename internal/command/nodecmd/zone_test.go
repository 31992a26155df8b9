package nodecmd

import (
	"strings"
	"testing"
)

func TestThePodsZoneIsTheDefault(t *testing.T) {
	for environ, want := range map[string]string{"": "", "POD_ZONE=a": "a", "RINGFLEET_ZONE=b POD_ZONE=a": "b"} {
		s, err := parse(nil, strings.Fields(environ))
		if err != nil || s.node.Cluster.Zone != want {
			t.Errorf("%s: the zone is %q: %v", environ, s.cluster.zone, err)
		}
	}
}
