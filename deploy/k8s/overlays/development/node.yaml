- op: replace
  path: /spec/replicas
  value: 1
- op: remove
  path: /spec/template/spec/volumes
- op: remove
  path: /spec/template/spec/containers/0/volumeMounts
- op: replace
  path: /spec/template/spec/containers/0/env
  value:
    - name: RINGFLEET_NAME
      valueFrom:
        fieldRef:
          fieldPath: metadata.name
    - name: GOMEMLIMIT
      valueFrom:
        resourceFieldRef:
          resource: requests.memory
- op: replace
  path: /spec/template/spec/containers/0/ports
  value:
    - {name: admin, containerPort: 9090, protocol: TCP}
    # These ports are only for the headless service, which a single node does not need.
    - {name: gossip, containerPort: 7946, protocol: TCP}
    - {name: gossip-udp, containerPort: 7946, protocol: UDP}
    - {name: peers, containerPort: 7947, protocol: TCP}
- op: replace
  path: /spec/template/spec/containers/0/resources
  value:
    requests: {cpu: 100m, memory: 192Mi}
    limits: {cpu: "1", memory: 256Mi}
