package auth_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
)

// TestSavedKeys reads keys and key sets in all the forms in which people and tools save them and web servers serve
// them.
func TestSavedKeys(t *testing.T) {
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	block := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{KeyID: "1", Key: public}}})
	if err != nil {
		t.Fatal(err)
	}
	for form, as := range forms.Files() {
		if key, err := auth.ParsePublicKey([]byte(as(block))); err != nil || key.Algorithm() != "EdDSA" {
			t.Errorf("a key, %s: %v, %v", form, key.Algorithm(), err)
		}
		if keys, err := auth.ParseJWKS([]byte(as(string(set) + "\n"))); err != nil || len(keys) != 1 {
			t.Errorf("a key set, %s: %d keys, %v", form, len(keys), err)
		}
	}
}
