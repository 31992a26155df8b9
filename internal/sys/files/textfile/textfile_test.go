package textfile_test

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// utf16Of returns text in UTF-16.
func utf16Of(order binary.AppendByteOrder, text string) []byte {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

func TestDecode(t *testing.T) {
	const text = "# größer 漢字 🎉\nname value\nmore 1\n"
	for name, data := range map[string][]byte{
		"plain":                        []byte(text),
		"byte-order mark":              []byte("\ufeff" + text),
		"UTF-16 of Windows":            utf16Of(binary.LittleEndian, "\ufeff"+text),
		"big-endian UTF-16":            utf16Of(binary.BigEndian, "\ufeff"+text),
		"line ends of Windows":         []byte(strings.ReplaceAll(text, "\n", "\r\n")),
		"UTF-16, line ends of Windows": utf16Of(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")),
		"line ends of old Macs":        []byte(strings.ReplaceAll(text, "\n", "\r")),
	} {
		if got, err := textfile.Decode(data); err != nil || got != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	chinese := strings.Repeat("漢字", 20)
	if got, err := textfile.Decode(utf16Of(binary.BigEndian, "\ufeff"+chinese)); err != nil || got != chinese {
		t.Errorf("UTF-16 without a letter of ASCII: %q, %v", got, err)
	}
}

func TestWhatIsNoTextIsRejected(t *testing.T) {
	cert, key := certificate()
	for name, data := range map[string][]byte{
		"UTF-32":                []byte("\xff\xfe\x00\x00a\x00\x00\x00"),
		"UTF-16 without a mark": utf16Of(binary.LittleEndian, "token"),
		"an Office document":    []byte("PK\x03\x04\x14\x00"),
		"a binary certificate":  cert,
		"a binary key":          key,
	} {
		if got, err := textfile.Decode(data); !errors.Is(err, textfile.ErrNoText) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestValid(t *testing.T) {
	if err := textfile.Valid("größer\n�"); err != nil {
		t.Error(err)
	}
	err := textfile.Valid("gr\u00f6\u00dfer\nK\xf6ln")
	if err == nil || !strings.Contains(err.Error(), "line 2") || !strings.Contains(err.Error(), "0xf6") ||
		!strings.Contains(err.Error(), "save it as UTF-8") {
		t.Errorf("%v", err)
	}
}

func TestLines(t *testing.T) {
	var got []string
	for number, line := range textfile.Lines("# c\n\n  one \n\u00a0\n\ttwo#2 # a comment\n#\n three\u200b") {
		got = append(got, string(rune('0'+number))+line, textfile.CutComment(line))
	}
	if want := []string{"3one", "one", "5two#2 # a comment", "two#2", "7three", "three"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestUnquote(t *testing.T) {
	for text, want := range map[string]string{
		`abc`: `abc`, ` "abc" `: `abc`, `'abc'`: `abc`, "“abc”": `abc`, "„abc“": `abc`, `""`: ``, `"`: `"`, `"abc`: `"abc`,
		`"abc'`: `"abc'`, `""abc""`: `""abc""`, `"a","b"`: `"a","b"`, `"it's"`: `it's`, `" a "`: ` a `, ``: ``,
	} {
		if got := textfile.Unquote(text); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestValue(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeff \"token\" \r\n\r\n": "token", "token": "token", " \n": "", "t\xf6ken": "",
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := textfile.Value(file)
		if got != want || (err == nil) != (want != "") ||
			err != nil && (!strings.Contains(err.Error(), file) || strings.Contains(err.Error(), "ken ")) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

// TestToken: a token is read as tools print it and people paste it, and anything else is rejected with an error that
// says what it is.
func TestToken(t *testing.T) {
	for text, want := range map[string]string{
		"token": "token", " 'token'\n": "token", "Bearer token": "token", `"bearer  token"`: "token",
		// a custom authenticator may accept such tokens
		`Bearer "token"`: "token", "Bearer ": "", "": "", "alice desk": "alice desk",
	} {
		if got, err := textfile.Token(text); got != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
	for text, want := range map[string]error{
		`{"access_token": "secret"}`: textfile.ErrTokenJSON, "secret\nsecret": textfile.ErrTokenLines,
	} {
		if got, err := textfile.Token(text); got != "" || !errors.Is(err, want) {
			t.Errorf("%q: %q, %v; want %v", text, got, err, want)
		}
	}
	if err := textfile.CheckBearer("push * secret"); !errors.Is(err, textfile.ErrTokenWords) {
		t.Errorf("a line of the file of tokens: %v", err)
	}
}

// TestSecret: a secret that a person has typed is read as the person meant it, and random bytes stay unchanged.
func TestSecret(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	for name, data := range map[string][]byte{
		"plain": []byte(secret), "a line end": []byte(secret + "\r\n"), "blanks": []byte(" " + secret + " \n"),
		"quotes": []byte(`"` + secret + `"`), "a mark": []byte("\ufeff" + secret),
		"UTF-16": utf16Of(binary.LittleEndian, "\ufeff"+secret+"\r\n"),
	} {
		meant, exact, err := textfile.Secret(data)
		if err != nil || string(meant) != secret || !bytes.Equal(exact, bytes.TrimRight(data, "\r\n")) {
			t.Errorf("%s: %q, %q, %v", name, meant, exact, err)
		}
	}
	for _, begin := range []string{"", "\xff\xfe", "\xfe\xff", "\ufeff", "\"", " "} {
		random := make([]byte, 32)
		rand.Read(random) // never fails
		random = slices.Concat([]byte(begin), random, []byte("\x80 \""))
		if meant, exact, err := textfile.Secret(random); err != nil || !bytes.Equal(meant, random) ||
			!bytes.Equal(exact, random) {
			t.Errorf("%q became %q and %q, %v", random, meant, exact, err)
		}
	}
	cert, key := certificate()
	rsaKey := &rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1<<62-1), 1986), E: 65537}
	rsaKey.N.Sub(rsaKey.N, big.NewInt(1)) // no byte of it is zero
	keyText := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: key}))
	for _, public := range [][]byte{
		x509.MarshalPKCS1PublicKey(rsaKey), utf16Of(binary.LittleEndian, keyText), utf16Of(binary.BigEndian, secret),
		[]byte(`{\rtf1\ansi ` + secret + `}`), []byte("PK\x03\x04" + secret), []byte("%PDF-1.7\n" + secret),
		cert, key, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: cert}),
	} {
		if _, _, err := textfile.Secret(public); err == nil {
			t.Errorf("%.30q is taken for a secret", public)
		}
	}
	for _, key := range []string{
		`{"kty": "oct", "k": "c2VjcmV0"}`, ` {"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}` + "\n",
	} {
		if _, _, err := textfile.Secret([]byte(key)); !errors.Is(err, textfile.ErrJWK) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

// certificate returns a certificate and its public key, as DER.
func certificate() (cert, key []byte) {
	leaf := testcert.New(testcert.Options{}).TLS.Leaf
	return leaf.Raw, leaf.RawSubjectPublicKeyInfo
}

func TestKeyPair(t *testing.T) {
	c := testcert.New(testcert.Options{})
	der, cert, key := c.TLS.Leaf.Raw, string(c.PEM), string(c.KeyPEM)
	file := func(data []byte) string {
		path := filepath.Join(t.TempDir(), "pem")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, form := range map[string]func(string) []byte{
		"plain":  func(s string) []byte { return []byte(s) },
		"a mark": func(s string) []byte { return []byte("\ufeff" + s) },
		"UTF-16": func(s string) []byte {
			return utf16Of(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(s, "\n", "\r\n"))
		},
		"indented":              func(s string) []byte { return []byte("    " + strings.ReplaceAll(s, "\n", " \n    ")) },
		"one line, as in JSON":  func(s string) []byte { return []byte(`"` + strings.ReplaceAll(s, "\n", `\n`) + `"`) },
		"one line, with blanks": func(s string) []byte { return []byte(strings.ReplaceAll(s, "\n", " ")) },
		"text before it": func(s string) []byte {
			return []byte("Bag Attributes\n    friendlyName: gr\xf6\xdfer\n" + s)
		},
	} {
		pair, err := textfile.KeyPair(file(form(strings.TrimSpace(cert)+strings.TrimSpace(cert))), file(form(key)))
		if err != nil || len(pair.Certificate) != 2 || pair.Leaf == nil {
			t.Errorf("%s: %d certificates, %v", name, len(pair.Certificate), err)
		}
	}
	encrypted := strings.ReplaceAll(key, "PRIVATE KEY", "ENCRYPTED PRIVATE KEY")
	if _, err := textfile.KeyPair(file([]byte(cert)), file([]byte(encrypted))); !errors.Is(err, textfile.ErrEncrypted) {
		t.Errorf("an encrypted key: %v", err)
	}
	if _, err := textfile.KeyPair(file(der), file([]byte(key))); err == nil ||
		!strings.Contains(err.Error(), "openssl x509 -inform der") {
		t.Errorf("a binary certificate: %v", err)
	}
}

// TestDamagedPEM: a block that package pem skips is an error that names its line, so that no key is missing unnoticed.
func TestDamagedPEM(t *testing.T) {
	block := string(testcert.New(testcert.Options{}).PEM)
	lines := strings.SplitAfter(block, "\n")
	for name, damaged := range map[string]string{
		"cut off":         strings.Join(lines[:3], ""),
		"a line missing":  strings.Join(slices.Delete(slices.Clone(lines), 2, 3), ""),
		"another end":     strings.Replace(block, "END CERTIFICATE", "END PUBLIC KEY", 1),
		"dots in between": lines[0] + "...\n" + lines[len(lines)-2],
	} {
		for _, text := range []string{block + "# next\n" + damaged, block + "# next\n" + damaged + block} {
			var wrong *textfile.DamagedError
			want := strings.Count(block, "\n") + 2
			if got, err := textfile.PEM([]byte(text)); !errors.As(err, &wrong) || wrong.Line != want ||
				wrong.Type != "CERTIFICATE" {
				t.Errorf("%s: %.20q, %v; want a damaged certificate in line %d", name, got, err, want)
			}
		}
	}
}
