package compose_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

// project is a copy of this folder with its secrets, and what `docker-compose config` prints for it.
type project struct {
	Services map[string]service
	Secrets  map[string]struct{ File string }

	t         *testing.T
	dir       string
	addresses map[string]netip.Addr // by service
}

type service struct {
	Image       string
	StopGrace   string `json:"stop_grace_period"`
	Environment map[string]string
	Secrets     []struct{ Source string }
	Volumes     []struct{ Source, Target string }
	Ports       []struct {
		Published string
		Target    int
	}
}

func loadProject(t *testing.T) *project {
	t.Helper()
	deploy := filepath.Join(t.TempDir(), "deploy")
	p := &project{t: t, dir: filepath.Join(deploy, "compose"), addresses: map[string]netip.Addr{}}
	p.check(os.CopyFS(deploy, os.DirFS("..")))
	p.check(os.RemoveAll(filepath.Join(p.dir, "secrets")))
	p.check(os.RemoveAll(filepath.Join(p.dir, ".env")))
	p.output("./make-secrets")
	p.check(json.Unmarshal([]byte(p.output("docker-compose", "config", "--format", "json")), p))

	// The services keep their ports, so each run takes another network within 127.0.0.0/8.
	network := fmt.Sprintf("127.%d.%d", 1+rand.IntN(250), rand.IntN(250)) //nolint:gosec // it is no secret
	address := netip.MustParseAddr(network + ".1")
	for name := range p.Services {
		p.addresses[name], address = address, address.Next()
	}
	return p
}

// published returns the address to which Docker would forward a port of the machine.
func (p *project) published(name, port string) string {
	for _, candidate := range p.Services[name].Ports {
		if candidate.Published == port {
			return fmt.Sprintf("%s:%d", p.addresses[name], candidate.Target)
		}
	}
	p.t.Fatalf("%s does not publish the port %s", name, port)
	return ""
}

func (p *project) start() {
	built, err := fleet.Build(p.t.Context(), fleet.BuildOptions{Packages: []string{"./cmd/ringfleet"}})
	p.check(err)
	p.t.Cleanup(built.Remove)
	database := p.startPostgres()
	p.startBalancer() // before the nodes, because it must not need them to start
	for name, s := range p.Services {
		if s.Image == "ringfleet" {
			node := exec.Command(built.Path("ringfleet"))
			node.Env = p.nodeEnvironment(name, database)
			fleet.Run(p.t, node)
		}
	}
}

// startPostgres creates the database and requires the password, like the PostgreSQL image. It returns the server's
// address.
func (p *project) startPostgres() string {
	p.t.Setenv("TEST_POSTGRES", "1")
	server := testdb.StartPostgres(p.t)
	settings := p.Services["postgres"].Environment
	password, err := os.ReadFile(p.mounted("postgres", settings["POSTGRES_PASSWORD_FILE"]))
	p.check(err)
	psql := server.Command("psql", server.URL(), "--set", "ON_ERROR_STOP=1")
	psql.Stdin = strings.NewReader(fmt.Sprintf(`
		ALTER ROLE %s PASSWORD '%s';
		CREATE DATABASE %s;
		SELECT pg_reload_conf();`,
		settings["POSTGRES_USER"], strings.TrimSpace(string(password)), settings["POSTGRES_DB"]))
	rules := "host postgres all 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
	p.check(os.WriteFile(filepath.Join(psql.Dir, "data", "pg_hba.conf"), []byte(rules), 0o600))
	if out, err := psql.CombinedOutput(); err != nil {
		p.t.Fatalf("psql: %v\n%s", err, out)
	}
	address, err := url.Parse(server.URL())
	p.check(err)
	return address.Host
}

func (p *project) startBalancer() {
	file := p.Services["balancer"].Volumes[0].Source
	text, err := os.ReadFile(file)
	p.check(err)
	config := strings.NewReplacer(
		"bind :", fmt.Sprintf("bind %s:", p.addresses["balancer"]),
		"parse-resolv-conf", "nameserver test "+p.serveNames(),
		"maxconn 10000", "maxconn 100", // the test may have a low limit of open files
	).Replace(string(text))
	p.check(os.WriteFile(file, []byte(config), 0o600))
	fleet.Run(p.t, exec.Command("haproxy", "-db", "-f", file))
}

// serveNames resolves the names of services, as Docker's DNS server does. It returns the server's address.
func (p *project) serveNames() string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	p.check(err)
	p.t.Cleanup(func() { _ = conn.Close() })
	go func() {
		buffer := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(buffer)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(buffer[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			q := m.Questions[0]
			m.Response, m.Additionals = true, nil
			if address, ok := p.addresses[strings.TrimSuffix(q.Name.String(), ".")]; ok && q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
					Body:   &dnsmessage.AResource{A: address.As4()},
				}}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from) // HAProxy asks again
			}
		}
	}()
	return conn.LocalAddr().String()
}

var everyInterface = regexp.MustCompile(`^(0\.0\.0\.0)?:`)

// nodeEnvironment returns a node's settings from the file. Only addresses and the paths of secrets are replaced.
func (p *project) nodeEnvironment(name, database string) []string {
	pairs := []string{"@postgres:5432/", "@" + database + "/"}
	for other, address := range p.addresses {
		pairs = append(pairs, other+":7946", address.String()+":7946")
	}
	hosts := strings.NewReplacer(pairs...)
	var environment []string
	for key, value := range p.Services[name].Environment {
		value = everyInterface.ReplaceAllLiteralString(hosts.Replace(value), p.addresses[name].String()+":")
		if strings.HasPrefix(value, "/") {
			value = p.mounted(name, value)
		}
		environment = append(environment, key+"="+value)
	}
	return environment
}

// mounted returns the file of the secret that a service has at a path, or a new directory for a volume.
func (p *project) mounted(name, path string) string {
	for _, volume := range p.Services[name].Volumes {
		if volume.Target == path {
			return p.t.TempDir()
		}
	}
	for _, secret := range p.Services[name].Secrets {
		if path != "/run/secrets/"+secret.Source {
			continue
		}
		file := p.Secrets[secret.Source].File
		info, err := os.Stat(file)
		p.check(err)
		if info.Mode()&0o004 == 0 {
			p.t.Errorf("the user of %s cannot read %s", name, path)
		}
		return file
	}
	p.t.Fatalf("%s has no secret at %s", name, path)
	return ""
}

// output runs a program in the project's folder, and returns what it has printed.
func (p *project) output(program string, args ...string) string {
	p.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = p.dir, p.t.Output()
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%s: %v", program, err)
	}
	return strings.TrimSpace(string(out))
}

func (p *project) read(name string) string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(p.dir, name))
	p.check(err)
	return string(text)
}

func (p *project) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}
