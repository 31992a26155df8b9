apiVersion: v1
kind: ServiceAccount
{{ include "ringfleet.metadata" (list . "") }}
automountServiceAccountToken: false
