package initcmd

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// addKeys adds the missing keys. The node gets only the public key and the hashes of tokens. While it has those, their
// secrets are not made again, because the operator may have moved them off the server.
func addKeys(f *folder) {
	tokenLine := func(holder, scopes, name string) string {
		f.add(name, forOwner, newToken)
		return fmt.Sprintf("%s %s %s\n", holder, scopes, f.derive(name, tokenHash))
	}
	operator := func() string { return tokenLine("operator", "*", "operator-token") }

	f.add("node/tokens.pem", forNode, func() string {
		const name = "backend/key.pem"
		f.add(name, forOwner, func() string { return privatePEM(ed25519.NewKeyFromSeed(random())) })
		return f.derive(name, publicPEM)
	})
	f.add("node/api-tokens", forNode, func() string {
		return tokenLine("backend", "read,call", "backend/api-token") + operator()
	})
	f.add("node/admin-tokens", forNode, operator)
	f.add("node/deployment-id", forNode, func() string { return hex.EncodeToString(random()[:8]) + "\n" })
	f.add("node/turn-secret", forNode, newToken)
	f.add("node/links-key", forNode, func() string { return base64.StdEncoding.EncodeToString(random()) + "\n" })
	f.add("node/vapid.pem", forNode, func() string {
		return privatePEM(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))
	})
}

func tokenHash(text string) (string, error) {
	token, err := textfile.Token(text)
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(token))), err
}

func publicPEM(private string) (string, error) {
	key, err := keys.Signer(private)
	if err != nil {
		return "", err
	}
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	return encodePEM("PUBLIC KEY", der), err
}

func random() []byte {
	b := make([]byte, 32)
	must(rand.Read(b))
	return b
}

func newToken() string { return hex.EncodeToString(random()) + "\n" }

func privatePEM(key any) string {
	return encodePEM("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// must is for functions that fail only for kinds of keys that this file does not use.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
