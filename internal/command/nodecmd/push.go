package nodecmd

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/push/apps"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// pushSettings are the settings for push notifications (docs/operators/push.md).
type pushSettings struct {
	file string
}

func (s *pushSettings) register(f *flag.FlagSet, node *ringfleet.Config) {
	f.StringVar(&s.file, "push-apps-file", "",
		"YAML `file` with the apps and keys for push notifications through APNs, FCM and Web Push; default: no pushes")
	f.BoolVar(&node.Push.Content, "push-content", false,
		"include the content of an invitation in its push, if it fits; Apple and Google can read it, except in Web Push")
}

func (s *pushSettings) resolve(node *ringfleet.Config) (err error) {
	if s.file == "" {
		if node.Push.Content {
			return errors.New("push-content is for push-apps-file, which is missing")
		}
		return nil
	}
	if node.Push.Apps, err = apps.ReadFile(s.file); err != nil {
		return fmt.Errorf("push-apps-file: %w", err)
	}
	return nil
}

// developmentLinksKey is no secret, because anybody may log in to a development node as any user.
const developmentLinksKey = "the key of the links of development nodes"

// resolvePushLinks checks that pushes have links. With development authentication only this machine may connect, so the
// node's own address is the default. The key is fixed, so that links and tickets outlast a restart.
func (s *settings) resolvePushLinks() error {
	n := &s.node
	if len(n.Push.Apps) == 0 || n.Events.Links != nil {
		return nil
	}
	scheme := "http://"
	if n.ClientTLS != nil {
		scheme = "https://"
	}
	// The links are set even with an error, so that Config.Check does not report the same mistake again.
	n.Events.Links = &events.Links{Base: scheme + n.ClientAddress, Key: []byte(developmentLinksKey)}
	_, port, _ := net.SplitHostPort(n.ClientAddress)
	local := s.tokens.mode == "development" && ipaddr.IsLoopback(n.ClientAddress) && port != "0"
	if local || s.events.linksURL != "" || s.events.linksFile != "" { // resolveLinks has reported any mistake
		return nil
	}
	return errors.New("push-apps-file needs --links-url and --links-key-file, because a woken app uses signed links to " +
		"report that it rings, and to decline: give the URL at which phones reach this service, such as " +
		"https://ring.example, and a file with the output of: openssl rand -base64 32")
}

// logPush logs the push apps, and warns of links that phones cannot use.
func (s *settings) logPush(log *slog.Logger) {
	n := &s.node
	if len(n.Push.Apps) == 0 {
		return
	}
	var names []string
	for _, app := range n.Push.Apps {
		names = append(names, fmt.Sprintf("%s (%s)", app.Name, app.Provider()))
	}
	base := n.Events.Links.Base
	log.Info("push is on", "apps", strings.Join(names, ", "), "links", base)
	u, err := url.Parse(base)
	switch {
	case err != nil || s.tokens.mode == "development":
	case ipaddr.IsLoopback(u.Hostname()):
		log.Warn("links-url is on loopback: woken phones cannot report that they ring, or decline",
			"hint", "set --links-url to the URL at which phones reach this service")
	case u.Scheme == "http":
		log.Warn("links-url has no TLS: browsers, iOS and Android block such requests by default",
			"hint", "set --links-url to an https URL")
	}
}
