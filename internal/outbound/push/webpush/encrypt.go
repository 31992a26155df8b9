package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

const (
	authSize = 16
	saltSize = 16
	// recordSize is the size of the largest body that every push service must accept.
	recordSize = 4096
	// maxPlaintext leaves room in that body for the header (86 bytes), the delimiter (1) and the tag (16).
	maxPlaintext = recordSize - 86 - 1 - 16
)

// encrypt returns the body of a push to the subscription with those keys (RFC 8291).
func encrypt(plaintext, p256dh, auth []byte) ([]byte, error) {
	sender, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltSize)
	_, _ = rand.Read(salt) // it never fails
	return encryptWith(sender, salt, plaintext, p256dh, auth)
}

// encryptWith encrypts one record in the coding aes128gcm (RFC 8188). The sender's key and the salt must be new.
func encryptWith(sender *ecdh.PrivateKey, salt, plaintext, p256dh, auth []byte) ([]byte, error) {
	receiver, err := ecdh.P256().NewPublicKey(p256dh)
	if err != nil {
		return nil, err
	}
	shared, err := sender.ECDH(receiver)
	if err != nil {
		return nil, err
	}
	public := sender.PublicKey().Bytes()
	secret, err := hkdf.Key(sha256.New, shared, auth, "WebPush: info\x00"+string(p256dh)+string(public), 32)
	if err != nil {
		return nil, err
	}
	key, err := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16)
	if err != nil {
		return nil, err
	}
	nonce, err := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, recordSize), []byte{byte(len(public))}, public)
	const lastRecord = 2
	return gcm.Seal(header, nonce, slices.Concat(plaintext, []byte{lastRecord}), nil), nil
}
