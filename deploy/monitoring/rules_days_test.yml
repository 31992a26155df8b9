# Unit tests of rules.yml that simulate several days. With the interval of rules_test.yml they would take minutes.
rule_files:
  - rules.yml
evaluation_interval: 5m

tests:
  - name: a certificate of six days
    interval: 5m
    input_series:
      - series: 'ringfleet_certificate_expiry_timestamp_seconds{job="ringfleet",namespace="n",instance="a",use="clients"}'
        values: '518400x1500'
      - series: 'ringfleet_certificate_start_timestamp_seconds{job="ringfleet",namespace="n",instance="a",use="clients"}'
        values: '0x1500'
    alert_rule_test:
      - eval_time: 4d
        alertname: RingfleetCertificateEnds
        exp_alerts: []
      - eval_time: 5d
        alertname: RingfleetCertificateEnds
        exp_alerts:
          - exp_labels: {job: ringfleet, namespace: n, severity: ticket, instance: a, use: clients}
            exp_annotations:
              summary: "the certificate of a for clients expires in 1d 0h 0m 0s"
              runbook: docs/operations.md#ringfleetcertificateends
