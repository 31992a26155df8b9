# Add your apps for iOS and Android here: {{manual "operators/push.md"}}
# Put their keys beside this file, with the permissions 644. The outer folder keeps other users out.
apps:
  - name: web
    provider: webpush
    key-file: vapid.pem
    subject: {{if .Email}}mailto:{{.Email}}{{else}}https://{{.Domain}}{{end}}
