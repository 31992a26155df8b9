package initcmd

import (
	"fmt"
	"slices"
	"strings"
)

// secrets lists the files that the node does not see, each with the files by which the node recognizes it.
var secrets = []struct {
	name      string
	public    func(secret string) (string, error)
	nodeFiles []string
}{
	{"backend/key.pem", publicPEM, []string{"node/tokens.pem"}},
	{"backend/api-token", tokenHash, []string{"node/api-tokens"}},
	{"operator-token", tokenHash, []string{"node/api-tokens", "node/admin-tokens"}},
}

// describeSecrets says which secrets the node accepts after a repeated run. An operator who has removed too few files
// would otherwise believe that a leaked secret is revoked.
func describeSecrets(f *folder) string {
	var notes strings.Builder
	for _, s := range secrets {
		if f.lacks(s.name) {
			fmt.Fprintf(&notes, "%s is not in the folder, but it stays valid. To replace it, also remove %s.\n",
				s.name, strings.Join(s.nodeFiles, " and "))
			continue
		}
		if slices.Contains(f.written, s.name) {
			fmt.Fprintf(&notes, "%s is new: give it to everything that has used the previous one.\n", s.name)
		}
		public := f.derive(s.name, s.public)
		for _, name := range s.nodeFiles {
			if !strings.Contains(strings.ReplaceAll(f.read(name), "\r", ""), strings.TrimSpace(public)) {
				fmt.Fprintf(&notes, "%s does not match %s, and may accept a previous secret. Remove %[1]s, and run this "+
					"command again.\n", name, s.name)
			}
		}
	}
	return notes.String()
}
