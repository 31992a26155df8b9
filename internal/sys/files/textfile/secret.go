package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ErrNoSecret is returned by [Secret] for a file that holds a public key or a certificate.
var ErrNoSecret = errors.New("this is a public key or a certificate, not a secret")

// ErrJWK is returned by [Secret] for a key in JSON.
var ErrJWK = errors.New("this is a JSON Web Key: want only the secret, which is its field k, decoded from base64")

// public matches the first line of public keys and certificates, even if the rest of the block is damaged.
var public = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*(?:PUBLIC KEY|CERTIFICATE)-----`)

// Secret returns two interpretations of the secret in a file. `meant` is the secret as a person would read it: decoded
// from UTF-16, and without a byte-order mark or surrounding spaces and quotes. `exact` is the secret as a program may
// read it: the bytes of the file without trailing line ends. The two are equal for a secret that was saved plainly, and
// for random bytes.
func Secret(data []byte) (meant, exact []byte, err error) {
	text, err := toUTF8(data)
	lacksMark := err != nil && isMostlyASCIIInUTF16(data) // UTF-16 without a byte-order mark
	var key struct {
		Kind string            `json:"kty"`
		Keys []json.RawMessage `json:"keys"`
	}
	switch {
	case public.MatchString(text) || isPublicDER(data):
		return nil, nil, ErrNoSecret
	case isDocument(data) || lacksMark:
		return nil, nil, ErrNoText
	case strings.HasPrefix(Trim(text), "{") && json.Unmarshal([]byte(text), &key) == nil &&
		(key.Kind != "" || len(key.Keys) > 0):
		return nil, nil, ErrJWK
	}
	exact = bytes.TrimRight(data, "\r\n")
	// Random bytes may begin like UTF-16, so that encoding counts only if most characters are ASCII.
	plausible := utf8.Valid(data) || isMostlyASCIIInUTF16(data)
	if err == nil && plausible && !strings.ContainsFunc(text, isUnprintable) {
		return []byte(Unquote(text)), exact, nil
	}
	return exact, exact, nil
}

// isPublicDER reports whether data is a certificate or a public key in binary form. Anybody could sign with it.
func isPublicDER(data []byte) bool {
	_, noCertificate := x509.ParseCertificate(data)
	_, noKey := x509.ParsePKIXPublicKey(data)
	_, noRSAKey := x509.ParsePKCS1PublicKey(data)
	return noCertificate == nil || noKey == nil || noRSAKey == nil
}

// isMostlyASCIIInUTF16 reports whether a quarter of the bytes are zero, which random bytes never are.
func isMostlyASCIIInUTF16(data []byte) bool { return bytes.Count(data, []byte{0}) > len(data)/4 }

// isDocument reports whether a word processor has saved data. A secret may be any bytes, so nothing else would notice.
func isDocument(data []byte) bool {
	return slices.ContainsFunc([]string{`{\rtf`, "PK\x03\x04", "%PDF-"}, func(begin string) bool {
		return bytes.HasPrefix(data, []byte(begin))
	})
}

// isUnprintable reports whether r is a character that nobody types.
func isUnprintable(r rune) bool {
	return r == unicode.ReplacementChar || !isBlank(r) && !unicode.IsGraphic(r) && !unicode.In(r, unicode.Cf, unicode.Co)
}

// ReadPEM returns the text of a PEM file, as [PEM] does.
func ReadPEM(name string) ([]byte, error) {
	data, err := ReadBytes(name)
	if err != nil {
		return nil, err
	}
	text, err := PEM(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// boundary matches the first and the last line of a PEM block.
var boundary = regexp.MustCompile(`-----(?:BEGIN|END) [^-\n]+-----`)

// A DamagedError is a PEM file with a block that cannot be decoded. Package pem would skip it.
type DamagedError struct {
	Line int // where the block begins, from 1
	Type string
}

// Error implements error.
func (e *DamagedError) Error() string {
	return fmt.Sprintf("line %d: this %s is damaged or was cut off: copy the file again", e.Line, strings.ToLower(e.Type))
}

// PEM normalizes the text of a PEM file so that package pem finds all blocks. It handles indented blocks, a block that
// begins on the line where another ends, and line ends written as \n, as they are in JSON and in environment variables.
// If a block cannot be decoded, the error is a [DamagedError].
func PEM(data []byte) ([]byte, error) {
	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%w, or convert a binary certificate to PEM (openssl x509 -inform der)", err)
	}
	if !strings.Contains(text, blockBegin) {
		return []byte(text), nil
	}
	saved := text
	text = strings.NewReplacer(`\r`, "", `\n`, "\n").Replace(Unquote(text))
	text = boundary.ReplaceAllString(text, "\n$0\n")
	var lines strings.Builder
	for line := range strings.Lines(text) {
		if line = Trim(line); line != "" {
			lines.WriteString(line + "\n")
		}
	}
	end := 0
	for _, block := range Blocks([]byte(lines.String())) {
		begin := end + strings.Index(saved[end:], blockBegin)
		end = begin + len(blockBegin)
		if isDamaged(block) {
			kind, _, _ := strings.Cut(saved[end:], "-")
			return nil, &DamagedError{Line: strings.Count(saved[:begin], "\n") + 1, Type: kind}
		}
	}
	return []byte(lines.String()), nil
}

const blockBegin = "-----BEGIN "

// Blocks splits the result of [PEM] into blocks, without the text before the first one. A text without blocks is
// returned as it is.
func Blocks(text []byte) [][]byte {
	parts := bytes.Split(text, []byte(blockBegin))
	if len(parts) == 1 {
		return parts
	}
	for i, part := range parts {
		parts[i] = slices.Concat([]byte(blockBegin), part)
	}
	return parts[1:]
}

// isDamaged reports whether a block is not what its first line says. For a key or certificate it only compares the
// length with the length that the first bytes declare, which detects a missing line.
func isDamaged(text []byte) bool {
	block, _ := pem.Decode(text)
	if block == nil {
		return true
	}
	if len(block.Headers) > 0 || block.Type != "CERTIFICATE" && block.Type != "PUBLIC KEY" && block.Type != "PRIVATE KEY" {
		return false
	}
	_, err := asn1.Unmarshal(block.Bytes, new(asn1.RawValue))
	return err != nil
}

// ErrEncrypted is returned by [KeyPair] for a key that needs a passphrase.
var ErrEncrypted = errors.New("the key is encrypted, and a passphrase cannot be entered: decrypt it (openssl pkey " +
	"-in FILE -out FILE)")

// KeyPair returns the certificate, with its chain, and the key in two PEM files.
func KeyPair(cert, key string) (tls.Certificate, error) {
	certText, err := ReadPEM(cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	keyText, err := ReadPEM(key)
	if err != nil {
		return tls.Certificate{}, err
	}
	if text := string(keyText); strings.Contains(text, "BEGIN ENCRYPTED PRIVATE KEY") ||
		strings.Contains(text, "Proc-Type: 4,ENCRYPTED") {
		return tls.Certificate{}, fmt.Errorf("%s: %w", key, ErrEncrypted)
	}
	for _, f := range []struct{ name, text, kind string }{
		{cert, string(certText), "CERTIFICATE"}, {key, string(keyText), "PRIVATE KEY"},
	} {
		if !strings.Contains(f.text, f.kind+"-----") {
			return tls.Certificate{}, fmt.Errorf("%s has no %s: want a PEM file with -----BEGIN %s-----", f.name,
				strings.ToLower(f.kind), f.kind)
		}
	}
	pair, err := tls.X509KeyPair(certText, keyText)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s and %s: %w", cert, key, err)
	}
	return pair, nil
}
