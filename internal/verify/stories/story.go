package stories

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// The users. May-invite keeps ben and eve apart. zoe only dials to find out whether somebody is busy.
const (
	ann = "ann"
	ben = "ben"
	cat = "cat"
	dan = "dan"
	eve = "eve"
	zoe = "zoe"

	backEndActor = "backend"
	storeActor   = "store"
	clusterActor = "cluster"
	hookActor    = "may-invite"
	networkActor = "network"
)

var (
	users     = []string{ann, ben, cat, dan, eve, zoe}
	nodeNames = []string{"a", "b", "c"}
)

// defaultNoMedia is the no-media timeout that the manual promises if nothing is set.
const defaultNoMedia = 10 * time.Minute

// Story is the settings of a deployment, and what happens to it.
type Story struct {
	Nodes    int           // 1 to 3
	Latency  time.Duration // of a message between two nodes
	Devices  string        // the device policy: "single" or "multi"
	Media    string        // "reported", "unreported", or "blocked" if it is reported and never connects
	Limit    time.Duration // the time limit in may-invite's answer to a call of two; 0: none
	NoMedia  time.Duration // the nodes' no-media timeout; 0: their default
	Desk     string        // the user whose apps have call waiting; "": nobody
	Steps    []Step        // the earliest first
	WithTwin bool          // it is a story of two, which also runs after a declined add
	Lies     bool          // the apps are modified: they use their keys again, and may replay tickets

	LowLimits bool // each user but zoe may begin two calls at once, and one a minute
	Tags      bool // may-invite gives each call a tag

	Aliases   judge.Aliases // that may-invite gives to the users of each call
	Relay     bool          // may-invite demands the relay for each call
	Addresses bool          // the apps dial addresses, and may-invite refuses a call to a user or a team
}

// Step is one thing that somebody does. A step that is impossible at its time does nothing.
type Step struct {
	At    time.Duration
	Actor string // a user, a node, "backend", "may-invite", "store", "network" or "cluster"
	Verb  string
	Args  []string
}

// String returns the step as a line of a story.
func (s Step) String() string {
	words := append([]string{s.Actor, s.Verb}, s.Args...)
	return fmt.Sprintf("%9s %s", strconv.FormatFloat(s.At.Seconds(), 'f', -1, 64)+"s", strings.Join(words, " "))
}

// String returns the text that [Parse] reads.
func (s Story) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "nodes=%d latency=%v devices=%s media=%s limit=%v twin=%t",
		s.Nodes, s.Latency, s.Devices, s.Media, s.Limit, s.WithTwin)
	if s.NoMedia != 0 {
		fmt.Fprintf(&text, " no-media=%v", s.NoMedia)
	}
	if s.Desk != "" {
		text.WriteString(" desk=" + s.Desk)
	}
	if s.LowLimits {
		text.WriteString(" low-limits=true")
	}
	if s.Tags {
		text.WriteString(" tags=true")
	}
	if s.Aliases != "" {
		text.WriteString(" aliases=" + string(s.Aliases))
	}
	if s.Relay {
		text.WriteString(" relay=true")
	}
	if s.Addresses {
		text.WriteString(" addresses=true")
	}
	if s.Lies {
		text.WriteString(" lies=true")
	}
	text.WriteString("\n")
	for _, step := range s.Steps {
		fmt.Fprintln(&text, step)
	}
	return text.String()
}

// Parse reads a story. A line has either settings such as "nodes=1", or one step such as "2s ben answers ann". Text
// after # is a comment.
func Parse(text string) (Story, error) {
	s := Story{Nodes: 3, Latency: 2 * time.Millisecond, Devices: "multi", Media: "reported"}
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		var err error
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case strings.Contains(words[0], "="):
			err = s.parseSettings(words)
		default:
			err = s.parseStep(words)
		}
		if err != nil {
			return Story{}, fmt.Errorf("line %q: %w", strings.TrimSpace(line), err)
		}
	}
	s.sortSteps()
	return s, nil
}

func (s *Story) sortSteps() {
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
}

func (s *Story) parseSettings(words []string) (err error) {
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "nodes":
			err = oneOf(value, "1", "2", "3")
			s.Nodes, _ = strconv.Atoi(value)
		case "latency":
			s.Latency, err = time.ParseDuration(value)
		case "devices":
			s.Devices, err = value, oneOf(value, "single", "multi")
		case "media":
			s.Media, err = value, oneOf(value, "reported", "unreported", "blocked")
		case "limit":
			s.Limit, err = time.ParseDuration(value)
		case "no-media":
			s.NoMedia, err = time.ParseDuration(value)
		case "desk":
			s.Desk, err = value, oneOf(value, users...)
		case "low-limits":
			s.LowLimits, err = strconv.ParseBool(value)
		case "tags":
			s.Tags, err = strconv.ParseBool(value)
		case "aliases":
			s.Aliases, err = judge.Aliases(value), oneOf(value, "names", "pictures", "both")
		case "relay":
			s.Relay, err = strconv.ParseBool(value)
		case "addresses":
			s.Addresses, err = strconv.ParseBool(value)
		case "lies":
			s.Lies, err = strconv.ParseBool(value)
		case "twin":
			s.WithTwin, err = strconv.ParseBool(value)
		default:
			err = fmt.Errorf("there is no setting %q", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Story) parseStep(words []string) error {
	if len(words) < 3 {
		return fmt.Errorf("want a time, an actor and a verb, such as %q", "2s ben hangs-up")
	}
	at, err := time.ParseDuration(words[0])
	if err != nil {
		return err
	}
	step := Step{At: at, Actor: words[1], Verb: words[2], Args: words[3:]}
	v, known := verbsOf(step.Actor)[step.Verb]
	if !known {
		return fmt.Errorf("%q has no verb %q", step.Actor, step.Verb)
	}
	if slices.Contains(nodeNames[s.Nodes:], step.Actor) {
		return fmt.Errorf("the story has only %d nodes", s.Nodes)
	}
	s.Steps = append(s.Steps, step)
	return checkArgs(v.args, step.Args)
}

// checkArgs compares the arguments of a step with the pattern of its verb.
func checkArgs(pattern string, args []string) error {
	kinds := strings.Fields(pattern)
	if pattern == "users" {
		kinds = slices.Repeat([]string{"user"}, max(len(args), 1))
	}
	if len(args) != len(kinds) {
		return fmt.Errorf("want the arguments [%s]", pattern)
	}
	for i, kind := range kinds {
		err := oneOf(args[i], users...)
		switch kind {
		case "duration":
			_, err = time.ParseDuration(args[i])
		case "count":
			_, err = strconv.Atoi(args[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func oneOf(value string, allowed ...string) error {
	if !slices.Contains(allowed, value) {
		return fmt.Errorf("%q is not one of %v", value, allowed)
	}
	return nil
}

// duration returns an argument that [checkArgs] has accepted as a duration.
func (s Step) duration(i int) time.Duration {
	d, _ := time.ParseDuration(s.Args[i])
	return d
}

// AfterDeclinedAdd returns the story in which, after each answer, the caller adds dan, and dan declines. That takes
// less than a second.
func (s Story) AfterDeclinedAdd() Story {
	twin := s
	twin.Steps = slices.Clone(s.Steps)
	for _, step := range s.Steps {
		if step.Verb == "answers" {
			caller := step.Args[0]
			twin.Steps = append(twin.Steps,
				Step{At: step.At + 300*time.Millisecond, Actor: caller, Verb: "adds", Args: []string{dan}},
				Step{At: step.At + 600*time.Millisecond, Actor: dan, Verb: "declines", Args: []string{caller}},
			)
		}
	}
	twin.WithTwin = false
	twin.sortSteps()
	return twin
}
