package repocheck

import (
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestGitInstallsAreAllowed checks the manual's commands for npm 12, which rejects a git URL without --allow-git.
// make js-install cannot see that with an older npm.
func TestGitInstallsAreAllowed(t *testing.T) {
	install, found := regexp.MustCompile(`npm (?:install|i|add) .*git\+.*`), false
	for _, name := range documents(t) {
		for _, command := range install.FindAllString(read(t, name), -1) {
			found = true
			if !strings.Contains(command, " --allow-git=root ") {
				t.Errorf("%s: %q lacks --allow-git=root", name, command)
			}
		}
	}
	if !found {
		t.Error("no document installs the npm package from a git URL")
	}
}

// TestNpmJobCannotSkipPublishing reads the workflow, because only a release runs it.
func TestNpmJobCannotSkipPublishing(t *testing.T) {
	type step struct {
		If, Run         string
		ContinueOnError string `yaml:"continue-on-error"`
		Env             map[string]string
	}
	var workflow struct {
		Jobs map[string]struct {
			If              string
			ContinueOnError string `yaml:"continue-on-error"`
			Permissions     map[string]string
			Steps           []step
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, ".github/workflows/release.yml")), &workflow); err != nil {
		t.Fatal(err)
	}
	job, found := workflow.Jobs["npm"], false
	if job.Permissions["id-token"] != "write" {
		t.Error("the job npm lacks the permission id-token: write, which trusted publishing needs")
	}
	onlyPublishes := regexp.MustCompile(`^npm publish [^\n;|&]*\n?$`)
	for _, s := range job.Steps {
		if !strings.Contains(s.Run, "npm publish") {
			continue
		}
		found = true
		if s.Env["NODE_AUTH_TOKEN"] != "" {
			t.Error("the job npm uses a token, want trusted publishing")
		}
		if job.If+job.ContinueOnError+s.If+s.ContinueOnError != "" || !onlyPublishes.MatchString(s.Run) {
			t.Errorf("the job npm can succeed without publishing: %q", s.Run)
		}
	}
	if !found {
		t.Error("the job npm does not run npm publish")
	}
}
