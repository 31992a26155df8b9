package initcmd

import (
	"cmp"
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

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/files/keys"
	"github.com/ringfleet/ringfleet/internal/files/textfile"
)

// addKeys adds the missing keys. The node gets only the public key and the hashes of tokens. While it has those, their
// secrets are not made again, because the operator may have moved them off the server.
func addKeys(f *folder) {
	secret := func(name string, generate func() string) string {
		f.add(name, forOwner, generate)
		return f.read(name)
	}
	tokenLine := func(holder, scopes, name string) string {
		token, err := textfile.Token(secret(name, newToken))
		f.err = cmp.Or(f.err, flagset.Named(name, err))
		return fmt.Sprintf("%s %s sha256:%x\n", holder, scopes, sha256.Sum256([]byte(token)))
	}
	operator := func() string { return tokenLine("operator", "*", "operator-token") }

	f.add("node/tokens.pem", forNode, func() string {
		const name = "backend/key.pem"
		key, err := keys.Signer(secret(name, func() string { return privatePEM(ed25519.NewKeyFromSeed(random())) }))
		if f.err = cmp.Or(f.err, flagset.Named(name, err)); f.err != nil {
			return ""
		}
		return encodePEM("PUBLIC KEY", must(x509.MarshalPKIXPublicKey(key.Public())))
	})
	f.add("node/api-tokens", forNode, func() string {
		return tokenLine("backend", "read,call", "backend/api-token") + operator()
	})
	f.add("node/admin-tokens", forNode, operator)
	f.add("node/turn-secret", forNode, newToken)
	f.add("node/links-key", forNode, func() string { return base64.StdEncoding.EncodeToString(random()) + "\n" })
	f.add("node/vapid.pem", forNode, func() string {
		return privatePEM(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))
	})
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
