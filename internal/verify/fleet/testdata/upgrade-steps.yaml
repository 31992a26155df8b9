# The upgrade steps of CHANGELOG.md, as edits of the previous release's programs. One new line of the changelog must
# have all words of a step. An edit replaces each occurrence of a text. `lost` has parts of the names of fields or
# metrics that a node no longer serves.

- changelog: [Config.Gateway]
  edits:
    - {file: examples/helpline/main_test.go, old: config.Gateway.Authenticator, new: config.Authenticator}

- changelog: [MultiDevice]
  edits:
    - {file: examples/platform/calls.go, old: "MultiDevice:      true,", new: ""}

- changelog: [GossipKeys]
  edits:
    - file: examples/platform/calls.go
      old: "Join: s.join}"
      new: "Join: s.join, GossipKeys: [][]byte{s.secret[:16]}}"

- changelog: [Final]
  edits:
    - {file: examples/platform/calls.go, old: "Decision{Final: true}", new: "Decision{}"}
    - {file: example_test.go, old: "Decision{Final: true}", new: "Decision{}"}

- changelog: [client.Carrier, a fake node]
  files:
    client/example_node_test.go: |
      package client_test

      import (
      	"github.com/ringfleet/ringfleet"
      	"github.com/ringfleet/ringfleet/gateway/auth"
      )

      func newFakeNode() *ringfleet.Node {
      	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
      	if err != nil {
      		panic(err)
      	}
      	return node
      }

- changelog: [retryLogin]
  edits:
    - {file: examples/video/public/app.js, old: ", retryLogin: true", new: ""}

- changelog: [Ringfleet-Warning]
  lost: [.responses.200.headers, .components.headers]

- changelog: [cluster.handoffs]
  lost: [.cluster.handoffs, .cluster.shards.awaited, .queues.kept]

- changelog: [ringfleet_events_disabled]
  lost: [ringfleet_events_disabled]

- changelog: [ringfleet_gateway_ends_total]
  lost: [ringfleet_gateway_ends_total]

- changelog: [ringfleet_gateway_batches_total]
  lost: [ringfleet_gateway_batches_total]

# The remaining steps are for the nodes and the back end of the conformance suite. Its SDKs stay as they are.

- changelog: [device-policy single]
  edits:
    - file: internal/verify/conformance/sites.go
      old: 's.pushAndHistory("single.db")...)'
      new: 'append(s.pushAndHistory("single.db"), "--device-policy", "single")...)'

- changelog: [pair-rate]
  edits:
    - {file: internal/verify/conformance/sites.go, old: '"--send-rate",', new: '"--pair-rate", "0", "--send-rate",'}

- changelog: [token-audience]
  edits:
    - {file: internal/verify/conformance/sites.go, old: '"sub": user,', new: '"sub": user, "aud": "ringfleet",'}

- changelog: [gossip-keys-file]
  edits:
    - file: internal/verify/conformance/sites.go
      old: '"--token-profiles"}'
      new: '"--token-profiles", "--gossip-keys-file", s.path("gossip-key")}'
    - file: internal/verify/conformance/sites.go
      old: "return s, errors.Join("
      new: |-
        return s, errors.Join(
        os.WriteFile(s.path("gossip-key"), base64.StdEncoding.AppendEncode(nil, s.secret[:32]), 0o600),

- changelog: [store, "off"]
  edits:
    - file: internal/verify/conformance/sites.go
      old: "config := fleet.Config{"
      new: |-
        if kind >= ownNode { args = append(args, "--store", "off") }
        config := fleet.Config{

- changelog: [transfer, return]
  edits:
    - file: internal/verify/conformance/scenarios_transfers.go
      old: "\tc := l.callee.transfer(carol)\n\tl.caller.sees(\"left\", l.callee)\n\tc.do(command{Do: \"hangUp\", Ref: c.ref})\n"
      new: |
        mark := bob.mark()
        c := l.callee.transfer(carol)
        l.caller.sees("left", l.callee)
        c.do(command{Do: "hangUp", Ref: c.ref})
        bob.do(command{Do: "hangUp", Ref: bob.awaitFrom(mark, event{Event: "incoming"}).Ref})
