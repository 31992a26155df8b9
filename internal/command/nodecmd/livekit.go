package nodecmd

import (
	"bytes"
	"flag"
	"fmt"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// liveKitSettings are the settings for a LiveKit server.
type liveKitSettings struct {
	config     ringfleet.LiveKitConfig
	secretFile string
}

func (s *liveKitSettings) register(f *flag.FlagSet) {
	f.StringVar(&s.config.URL, "livekit-url", "",
		"`URL` at which devices reach a LiveKit server, such as wss://livekit.example.com; each call gets a room there")
	f.StringVar(&s.config.APIURL, "livekit-api-url", "", "`URL` at which the node reaches LiveKit; default: livekit-url")
	f.StringVar(&s.config.Key, "livekit-key", "", "`name` of LiveKit's API key")
	f.StringVar(&s.secretFile, "livekit-secret-file", "", "`file` with the secret of livekit-key, at least 32 bytes")
}

// resolve sets the configuration's LiveKit. The configuration's own check finds the missing settings.
func (s *liveKitSettings) resolve(node *ringfleet.Config) (err error) {
	if s.secretFile != "" {
		if s.config.Secret, err = s.readSecret(); err != nil {
			return fmt.Errorf("livekit-secret-file: %w", err)
		}
	}
	if *s != (liveKitSettings{}) {
		node.LiveKit = &s.config
	}
	return nil
}

func (s *liveKitSettings) readSecret() (string, error) {
	data, err := textfile.ReadBytes(s.secretFile)
	if err != nil {
		return "", err
	}
	secret, _, err := textfile.Secret(data)
	if bytes.ContainsAny(secret, "\r\n") || bytes.HasPrefix(secret, []byte(s.config.Key+":")) {
		return "", fmt.Errorf("%s: want one line that has only the secret", s.secretFile)
	}
	return string(secret), err
}
