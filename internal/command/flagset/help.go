package flagset

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Synopsis returns a flag as the manual writes it, such as --client-address HOST:PORT, and its description.
func Synopsis(fl *flag.Flag) (synopsis, usage string) {
	value, usage := flag.UnquoteUsage(fl)
	synopsis = "--" + fl.Name
	if value != "" {
		synopsis += " " + strings.ToUpper(strings.ReplaceAll(value, " ", "-"))
	}
	return synopsis, usage
}

// PrintFlag writes the help of one flag.
func PrintFlag(w io.Writer, fl *flag.Flag) {
	synopsis, usage := Synopsis(fl)
	if !slices.Contains([]string{"", "0", "0s", "false"}, fl.DefValue) {
		usage += " (default " + fl.DefValue + ")"
	}
	_, _ = fmt.Fprintf(w, "  %s\n        %s\n", synopsis, usage)
}

// PrintFlags writes the help of all flags to the output of f. Unlike PrintDefaults it shows two dashes.
func PrintFlags(f *flag.FlagSet) {
	f.VisitAll(func(fl *flag.Flag) { PrintFlag(f.Output(), fl) })
}
