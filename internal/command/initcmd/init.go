// Package initcmd is the command ringfleet init. It writes the keys, the settings and the systemd unit of one production
// server. It only adds files, so running it again completes a folder and destroys nothing.
package initcmd

import (
	"context"
	"embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"text/template"

	"github.com/ringfleet/ringfleet/internal/command/acme"
	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/relay"
)

const help = `ringfleet init: sets up this machine as a production server.

  sudo ringfleet init --domain calls.example.com

If nginx already has port 443, add --behind-proxy.

It writes a folder with keys, settings and a systemd unit, and prints the next
steps. It starts nothing, and never overwrites a file.
`

// usualProgram is where the unit expects the command if it cannot name the running one.
const usualProgram = "/usr/local/bin/ringfleet"

//go:embed templates
var templates embed.FS

// plainPath matches the paths that need no quoting in a unit, in the settings and in a shell.
var plainPath = regexp.MustCompile(`^[\pL\pN/._@+-]+$`)

// Command has the flags of the command. Its exported fields are the data of the templates.
type Command struct {
	Domain, Email, Origins, Authority string
	AccountID, AccountSecretFile      string // of an external account binding
	Cert, Key                         string // files
	BehindProxy                       bool
	PublicIP                          string
	Ports                             Ports
	Folder                            string
	Program                           string // the command that the unit starts
	MustInstall                       bool   // Program is not the running command

	publicIPs []netip.Addr
}

// Register declares the flags, and returns the help text.
func (c *Command) Register(f *flag.FlagSet) string {
	f.StringVar(&c.Domain, "domain", "", "DNS `name` under which phones reach this machine; required")
	f.StringVar(&c.Email, "email", "", "`address` at which the certificate authority and push services can reach you")
	f.StringVar(&c.Origins, "origins", "*",
		"comma-separated `origins` of the web pages that may connect with a token, such as https://app.example.com")
	f.StringVar(&c.Authority, "acme-url", acme.LetsEncrypt, "`URL` of the certificate authority's ACME directory")
	f.StringVar(&c.AccountID, "acme-account-id", "", "key `id` of an external account binding, if the authority needs one")
	f.StringVar(&c.AccountSecretFile, "acme-account-secret-file", "", "`file` with the HMAC key of acme-account-id")
	f.StringVar(&c.Cert, "cert", "", "PEM `file` with your own certificate and its chain, in place of ACME")
	f.StringVar(&c.Key, "key", "", "PEM `file` with the key of cert")
	f.BoolVar(&c.BehindProxy, "behind-proxy", false,
		"leave port 443 and the certificate to a web server on this machine, and write a site for nginx")
	f.StringVar(&c.PublicIP, "public-ip", "",
		"public `IP` address of this machine, or one of IPv4 and one of IPv6 with a comma; default: what domain resolves to")
	f.StringVar(&c.Folder, "folder", "/etc/ringfleet", "`folder` to write")
	return help
}

// Resolve returns the mistakes in the flags.
func (c *Command) Resolve() (err error) {
	if runtime.GOOS == "windows" {
		return errors.New("this command sets up a Linux server: run it there")
	}
	authority := c.Authority
	if !c.UsesACME() { // any name will do
		authority = ""
	}
	c.Domain, err = acme.Domain(c.Domain, authority)
	errs := []error{
		flagset.Named("--domain", err), flagset.Named("--email", acme.CheckEmail(c.Email)),
		flagset.Named("--acme-url", acme.CheckDirectory(c.Authority)), c.resolveCertificate(), c.resolvePublicIPs(),
	}
	origins := flagset.Split(c.Origins)
	for _, origin := range origins {
		errs = append(errs, flagset.Named("--origins", gateway.CheckOrigin(origin)))
	}
	c.Origins = strings.Join(origins, ",")
	path, isPlain := plainAbsolute(c.Folder)
	if !isPlain || c.Folder == "" {
		errs = append(errs, fmt.Errorf("--folder %q: want a folder whose whole path has only letters, digits and /._@+-",
			c.Folder))
	}
	c.Folder = path
	// go run builds the command in a temporary folder or in Go's cache.
	if c.Program, _ = os.Executable(); !plainPath.MatchString(c.Program) || strings.Contains(c.Program, "/go-build") {
		c.Program, c.MustInstall = usualProgram, true
	}
	return errors.Join(errs...)
}

// plainAbsolute returns the absolute form of a path, and whether that needs no quoting.
func plainAbsolute(path string) (string, bool) {
	absolute, err := filepath.Abs(path)
	return absolute, err == nil && plainPath.MatchString(absolute)
}

func (c *Command) resolvePublicIPs() error {
	addresses := flagset.Split(c.PublicIP)
	for _, address := range addresses {
		ip, err := netip.ParseAddr(address)
		if err != nil {
			return fmt.Errorf("--public-ip %q: want an IP address", address)
		}
		c.publicIPs = append(c.publicIPs, ip.Unmap())
	}
	c.PublicIP = strings.Join(addresses, ",")
	if (relay.Config{PublicIPs: c.publicIPs}).Check() != nil {
		return fmt.Errorf("--public-ip %q: want this machine's address, at most one of IPv4 and one of IPv6", c.PublicIP)
	}
	return nil
}

// ProgramIsPrivate reports whether the unit's user lacks the permission to run the program.
func (c *Command) ProgramIsPrivate() bool {
	info, err := os.Stat(c.Program)
	return err == nil && info.Mode()&0o001 == 0
}

// ProgramIsTemporary reports whether the program is in the folder for temporary files.
func (c *Command) ProgramIsTemporary() bool {
	return strings.HasPrefix(c.Program, filepath.Clean(os.TempDir())+"/")
}

// Run writes the missing files, and prints the next steps.
func (c *Command) Run(_ context.Context, stdout io.Writer) error {
	f := openFolder(c.Folder)
	addKeys(f)
	different := c.copyCertificate(f)
	c.Ports = choosePorts(f.readIfPresent("node/settings") + f.readIfPresent("nginx.conf"))
	var obstacles []string
	if f.lacks("node/settings") {
		obstacles = c.obstacles(c.BehindProxy && !f.lacks("nginx.conf"))
	}
	names := []string{"node/settings", "node/push-apps.yaml", "ringfleet.service"}
	if c.BehindProxy {
		names = append(names, "nginx.conf")
	}
	for _, name := range names {
		text := c.render(filepath.Base(name))
		if f.add(name, forNode, func() string { return text }); f.read(name) != text {
			different = append(different, name)
		}
	}
	notes := describeSecrets(f)
	if errors.Is(f.err, fs.ErrPermission) {
		return fmt.Errorf("%w: use sudo, or choose another --folder", f.err)
	} else if f.err != nil {
		return f.err
	}
	report := fmt.Sprintf("Wrote %d files to %s.\n", len(f.written), c.Folder)
	if f.kept {
		report = fmt.Sprintf("Kept the existing files in %s.\n", c.Folder)
		for _, name := range f.written {
			report += "Wrote the missing file " + name + ".\n"
		}
		report += notes
	}
	if len(different) == 0 {
		report += c.render("next-steps.txt")
	} else { // the steps could name another domain than the settings do
		report += "These files differ from what the flags ask for: " + strings.Join(different, ", ") +
			".\nTo apply the flags, edit those files, or remove them and run this command again.\n"
	}
	for _, obstacle := range obstacles { // at the end, where they stay on the screen
		report += "\nWARNING: " + obstacle + "\n"
	}
	_, err := io.WriteString(stdout, report)
	return err
}

func (c *Command) render(name string) string {
	functions := template.FuncMap{"quote": flagset.Quote, "manual": guide.URL}
	var text strings.Builder
	t := template.Must(template.New(name).Funcs(functions).ParseFS(templates, "templates/"+name))
	if err := t.Execute(&text, c); err != nil {
		panic(err) // the templates are part of the program
	}
	return text.String()
}
