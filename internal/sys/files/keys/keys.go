// Package keys parses the private keys for push services and for tokens. Its errors contain nothing of a key.
package keys

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// P256 parses a private key on the curve P-256. It accepts PEM, as Apple and OpenSSL write it, and 32 bytes in
// base64url, as Web Push libraries write them.
func P256(data []byte) (*ecdsa.PrivateKey, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	if key, ok := privateKey(text).(*ecdsa.PrivateKey); ok && key.Curve == elliptic.P256() {
		return key, nil
	}
	if raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(textfile.Unquote(text), "=")); err == nil {
		if key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw); err == nil {
			return key, nil
		}
	}
	return nil, errors.New("want an unencrypted private key on the curve P-256, in PEM (BEGIN PRIVATE KEY)")
}

// Signer parses a private key of any kind from PEM.
func Signer(text string) (crypto.Signer, error) {
	if key, ok := privateKey(text).(crypto.Signer); ok {
		return key, nil
	}
	if strings.Contains(text, "PUBLIC KEY-----") {
		return nil, errors.New("this is a public key: want the private key that belongs to it")
	}
	return nil, errors.New("want an unencrypted private key in PEM (BEGIN PRIVATE KEY)")
}

var pemBoundary = regexp.MustCompile(`\s*(-----(BEGIN|END) [A-Z ]+-----)\s*`)

// privateKey returns the first private key in a PEM text, or nil. It also reads a key that was copied from an
// environment variable or from JSON, where line breaks are escaped or have become blanks.
func privateKey(text string) any {
	text = strings.NewReplacer(`\r`, "", `\n`, "\n").Replace(text)
	text = pemBoundary.ReplaceAllString(text, "\n$1\n")
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			return key
		}
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key
		}
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key
		}
	}
	return nil
}

// A ServiceAccount is a Google service account with one of its keys.
type ServiceAccount struct {
	Project  string
	Email    string
	KeyID    string
	Key      *rsa.PrivateKey
	TokenURL string
}

// ParseServiceAccount parses the JSON key file of a service account.
func ParseServiceAccount(data []byte) (ServiceAccount, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return ServiceAccount{}, err
	}
	var file struct {
		Type        string `json:"type"`
		Project     string `json:"project_id"`
		Email       string `json:"client_email"`
		KeyID       string `json:"private_key_id"`
		Key         string `json:"private_key"`
		TokenURL    string `json:"token_uri"`
		ProjectInfo any    `json:"project_info"` // only google-services.json has it
	}
	const want = "want the JSON key file from Project settings, Service accounts, in the Firebase console"
	err = json.Unmarshal([]byte(text), &file)
	switch {
	case file.ProjectInfo != nil:
		return ServiceAccount{}, errors.New("this is google-services.json, which belongs in the app: " + want)
	case err != nil || file.Type != "service_account" || file.Email == "":
		return ServiceAccount{}, errors.New(want)
	}
	key, ok := privateKey(file.Key).(*rsa.PrivateKey)
	if !ok {
		return ServiceAccount{}, errors.New("private_key is not an RSA key in PEM: " + want)
	}
	if u, err := url.Parse(file.TokenURL); err != nil || u.Scheme != "https" || u.Host == "" {
		return ServiceAccount{}, errors.New("token_uri is not an https URL: " + want)
	}
	return ServiceAccount{file.Project, file.Email, file.KeyID, key, file.TokenURL}, nil
}
