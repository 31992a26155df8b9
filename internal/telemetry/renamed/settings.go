package renamed

// Settings maps the old names of a node's settings to the new ones. Do not change it at run time.
var Settings = map[string]string{
	"admin-token-file":  "admin-tokens-file",
	"api-cert-file":     "api-tls-cert-file",
	"api-key-file":      "api-tls-key-file",
	"peer-cert-file":    "peer-tls-cert-file",
	"peer-key-file":     "peer-tls-key-file",
	"peer-ca-file":      "peer-tls-ca-file",
	"token-public-keys": "token-public-keys-file",
	"expiry-warning":    "token-expiry-warning",
	"max-delay":         "max-queue-delay",
	"reconnect-spread":  "drain-spread",
}
