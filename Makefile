# The commands for working on this repository. `make help` lists them; .ci/run calls them.
# To use ringfleet you need none of them: `go run ./cmd/node` and `go test ./...` are enough.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-builtin-rules

# Variables that a run can set, for example `make fuzz-smoke FUZZTIME=1m`.
PKG ?= ./...
FUZZTIME ?= 20000x
BENCHTIME ?= 200ms
BENCH ?= .
RUNS ?= 3
CALLS ?= 20000
USERS ?= 200
LOADFLAGS ?=
NODES ?= 3
EXPLOREFLAGS ?=
FULL ?=
QUICK ?=
SEED ?= 1
IDLE ?=
HOLD ?= 20000
SOCKETS ?=
TAGS ?=
SCENARIO ?=
VIA ?=
COMMIT ?=
NETWORKFLAGS ?=
VERBOSE ?= -v
SDK ?=
TAGGED ?=

# Build tags for everything that a run builds, the nodes included: make chaos-smoke TAGS=brokenrecovery.
export GOFLAGS := $(strip $(GOFLAGS) $(if $(TAGS),-tags=$(TAGS)))

# This flag adds the random searches to the tests of the examples; see docs/contributors/verification.md.
SEARCHES := -overlay internal/verify/testdata/searches/overlay.json

.PHONY: help
help: ## Show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  %-17s %s\n", $$1, $$2 }' Makefile
	@echo
	@awk -F ' \\?= ' '/^[A-Z]+ \?= / { printf "  %-17s default %s\n", $$1, $$2 }' Makefile

.PHONY: build
build: ## Build everything; the commands go to bin/
	go build ./...
	@mkdir -p bin
	go build -o bin/ ./cmd/... ./loadtest

.PHONY: test
test: ## Run every test (what CI and the README run; FULL=1: scale tests and random searches at full size)
	TEST_FULL=$(FULL) go test $(SEARCHES) $(if $(FULL),-timeout 1h) $(PKG)

.PHONY: race
# These packages have no goroutines, or their tests only start other processes.
RACELESS = /(invitation|internal/core/(device|facts|home|protocol|session)|internal/verify/sim|deploy/test$(if $(FULL),,|$(TOOLS)|$(WITH_SQLITE)|internal/verify/moves))$$
# These packages are slow under the detector, and FULL=1 adds them. The tools serve no calls. The tests
# of the others compile and run SQLite, or overload whole nodes. internal/verify/e2e runs whole nodes without either.
TOOLS = (loadtest|cmd|deploy|examples|internal/(command|load)|internal/verify/(conformance|fleet|repocheck))(/.*)?
WITH_SQLITE = store(/.*)?|internal/storage(/sqlstore)?|internal/node(/calllog)?|internal/verify/(deliveries|embedded|stories|testdb)

# -cpu 1: in Go 1.26 the timers of a synctest bubble share one state of the race detector, which crashes when two threads
# fire them at once (compare go.dev/issue/78156). The detector finds races between goroutines of one thread, too.
# -parallel 1: a bubble would take that thread from tests with real sockets.
race: ## Run the tests of concurrent packages with the race detector (FULL=1: the slow ones, too)
	go test $(SEARCHES) -race -short -cpu 1 -parallel 1 -timeout $(if $(FULL),2h,30m) $$(go list $(PKG) | grep -vE '$(RACELESS)')

.PHONY: lint
lint: ## go vet, golangci-lint and buf's rules for the messages
	go vet $(SEARCHES) ./...
	scripts/tool golangci-lint run
	cd tools/beside && $$(../../scripts/tool -path golangci-lint) run
	cd push/check && $$(../../scripts/tool -path golangci-lint) run
	scripts/tool buf lint messages

.PHONY: workflows-check
workflows-check: ## Check the workflows for GitHub, and the shell commands in them
	scripts/with-program shellcheck=0.11.0 scripts/with-program actionlint=1.7.12 actionlint

.PHONY: vulncheck
vulncheck: ## Look for known vulnerabilities that the Go code can reach (needs access to vuln.go.dev)
	go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

.PHONY: platforms
platforms: ## Vet for 32-bit Windows; on x86 Linux also test the actors with 32 bits
	GOOS=windows GOARCH=386 go vet ./...
	@if [ "$$(go env GOHOSTOS GOHOSTARCH | xargs)" = "linux amd64" ]; then set -x; CGO_ENABLED=0 GOARCH=386 go test ./actors/engine; fi

.PHONY: format
format: ## Format the Go code
	scripts/tool golangci-lint fmt

# The tools of sdk/js/, installed again when package-lock.json changes.
sdk/js/node_modules/.package-lock.json: sdk/js/package-lock.json
	cd sdk/js && npm ci

.PHONY: js
js: sdk/js/node_modules/.package-lock.json ## Check, test and build the TypeScript client in sdk/js/, and print its size (needs Node.js 26)
	cd sdk/js && npm run check && npm test && npm run build && npm run size && npm run page -- --check

.PHONY: js-node
js-node: sdk/js/node_modules/.package-lock.json ## Test the TypeScript client against a real node: losses, restarts, devices, tokens
	cd sdk/js && npm run test:node

# A virtual environment with the packages of the examples in Python, and the tools that check them.
VENV = $(CURDIR)/.cache/python
$(VENV)/installed: examples/receivers/requirements.txt .python-version
	python3 -m venv --clear $(VENV)
	$(VENV)/bin/pip install --quiet --disable-pip-version-check --no-compile -r $<
	touch $@

.PHONY: receivers-test
receivers-test: sdk/js/node_modules/.package-lock.json $(VENV)/installed ## Test the manual's back ends, receivers and OpenAPI client against a real node (needs Python 3.15)
	$(VENV)/bin/ruff check --no-cache --target-version py315 examples/receivers examples/backends
	$(VENV)/bin/ruff format --no-cache --target-version py315 --check examples/receivers examples/backends
	$(VENV)/bin/mypy --strict --python-version 3.15 --cache-dir $(VENV)/mypy examples/receivers examples/backends/backend.py
	cd sdk/js && PATH=$(VENV)/bin:$$PATH npm run test:receivers

.PHONY: js-load
js-load: sdk/js/node_modules/.package-lock.json ## Make 10,000 calls between 500 simulated tabs whose connections are cut (smaller: TABS=40 CALLS=400)
	cd sdk/js && npm run test:load

.PHONY: js-package
js-package: sdk/js/node_modules/.package-lock.json ## Install the TypeScript client as an application does, and bundle it
	cd sdk/js && npm run package

.PHONY: js-install
js-install: sdk/js/node_modules/.package-lock.json ## Install the TypeScript client from the git URL of the last commit, and make a call with it
	cd sdk/js && npm run test:install

.PHONY: js-browser
js-browser: sdk/js/node_modules/.package-lock.json ## Test the TypeScript client and video calls between tabs of Chromium (needs coturn), and the client in Firefox
	cd sdk/js && npm run build && npm run test:browser && npm run test:firefox

.PHONY: js-firefox
js-firefox: sdk/js/node_modules/.package-lock.json ## Also test the node's pages, the element and video calls in Firefox (needs coturn)
	cd sdk/js && npm run build && npm run test:firefox -- pages video early ui-troubles ui-sound

.PHONY: js-webkit
js-webkit: sdk/js/node_modules/.package-lock.json ## Test the client and the element's ring in WebKitGTK (needs Debian's webkit2gtk-driver, xvfb and xauth)
	cd sdk/js && npm run build && xvfb-run --auto-servernum npm run test:webkit

.PHONY: js-hidden-tab
js-hidden-tab: sdk/js/node_modules/.package-lock.json ## Keep a throttled tab of Chromium hidden for ten minutes while its node restarts
	cd sdk/js && npm run build && npm run test:hidden-tab

.PHONY: js-long-call
js-long-call: sdk/js/node_modules/.package-lock.json ## Let Chromium and Firefox talk through an outage of three minutes, reloads and a move (needs HAProxy)
	cd sdk/js && npm run build && npm run test:long-call

.PHONY: js-sound
js-sound: sdk/js/node_modules/.package-lock.json ## Check the quality warnings with speech in Chromium and Firefox, and the sound of a shared tab (needs pulseaudio and espeak-ng; MINUTES=10)
	cd sdk/js && npm run test:sound && TEST_BROWSER=firefox npm run test:sound -- microphone
	cd sdk/js && npm run build && npm run test:shared-tab

.PHONY: screen-search
screen-search: sdk/js/node_modules/.package-lock.json ## Press random buttons in four pages, and compare each screen with the tones that it plays (SEED=1 SESSIONS=20 STEPS=80)
	cd sdk/js && npm run build && SESSIONS=$${SESSIONS:-20} STEPS=$${STEPS:-80} npm run test:screen-search

.PHONY: livekit-test
livekit-test: sdk/js/node_modules/.package-lock.json ## Let three browsers talk through a real LiveKit server, and evict a removed user (builds that server once)
	cd sdk/js && npm run test:livekit

.PHONY: js-random
js-random: sdk/js/node_modules/.package-lock.json ## Let random users dial, answer and crash, and check their calls and call logs (SEED=1 WORLDS=100)
	cd sdk/js && WORLDS=$${WORLDS:-100} npm run test:random

site/node_modules/.package-lock.json: site/package-lock.json
	cd site && npm ci

.PHONY: site
site: site/node_modules/.package-lock.json sdk/js/node_modules/.package-lock.json ## Build the manual's site into site/.vitepress/dist (needs Go and Node.js 26; SITE_BASE=/ringfleet/)
	cd site && npm run build

.PHONY: site-test
site-test: site ## Lint the site's code, and test its links, pictures, search and width on a phone (needs Chromium)
	cd site && npm run check && npm test

.PHONY: conformance
conformance: $(if $(SDK)$(ONLY),,conformance-broken) ## Test the SDKs against the protocol and real nodes (SDK=go,dart and ONLY=push/ select)
	go run ./sdk/conformance --sdk '$(SDK)' --only '$(ONLY)'

.PHONY: conformance-attach
conformance-attach: ## Run the conformance suite through Node.Attach (Go and JavaScript) and through tunnels (SDK and ONLY select)
	go build -o bin/attachnode ./internal/verify/conformance/attachnode
	$(if $(SDK)$(ONLY),,go run ./sdk/conformance --sdk go,typescript --node '$(CURDIR)/bin/attachnode')
	go run ./sdk/conformance --sdk '$(SDK)' --only '$(ONLY)' --node '$(CURDIR)/bin/attachnode' --tunnel

.PHONY: conformance-mixed
conformance-mixed: ## Make 2,000 calls between SDKs of different languages, with cuts and a killed node
	go run ./sdk/conformance --sdk '$(SDK)' --mixed 2000

.PHONY: conformance-broken
conformance-broken: ## Show that the conformance suite fails clients that are broken on purpose (needs Node.js 26)
	sdk/conformance/adapters/typescript build --broken
	go test ./internal/verify/conformance/conversation -count=1 -run TestBrokenClients -broken

.PHONY: dart
dart: ## Check, test and install the Dart SDK in sdk/dart (needs Chromium, and Dart or micromamba)
	scripts/with-dart sdk/dart/tool/check

.PHONY: swift
swift: ## Check and test the Swift SDK, its example for iOS, and unless QUICK=1 its installation (installs Swift 6 if it is missing)
	sdk/swift/check $(if $(QUICK),format test manual)

.PHONY: objc-test
objc-test: ## Test the module for Objective-C against real nodes (installs Swift 6 and GNUstep if they are missing)
	@sdk/objc/check '$(ONLY)'

.PHONY: swift-sanitize
swift-sanitize: ## Run the tests of the Swift SDK under the thread sanitizer
	sdk/swift/check sanitize

.PHONY: kotlin
kotlin: ## Lint and test the Kotlin SDK, compile its example, and unless QUICK=1 call with the installed JAR (needs Maven 3.10, JDK 25, and Gradle or micromamba)
	cd sdk/kotlin && mvn --batch-mode --no-transfer-progress -P checks verify
	$(if $(QUICK),,TEST_NODE=$${TEST_NODE:-$(CURDIR)/sdk/kotlin/rtm/target/node} sdk/kotlin/install-check)

.PHONY: kotlin-format
kotlin-format: ## Format the Kotlin SDK and its example
	cd sdk/kotlin && mvn --batch-mode --quiet -P checks ktlint:format

.PHONY: generate
generate: ## Generate the Go code of the messages and the vectors of the machines
	go generate ./...

.PHONY: generate-check
generate-check: ## Fail if `make generate` changes anything
	scripts/generate-check

.PHONY: fuzz-smoke
fuzz-smoke: ## Run every fuzz target for FUZZTIME, a number of inputs (20000x) or a time (1m)
	scripts/fuzz-smoke $(FUZZTIME)

.PHONY: fuzz
fuzz: ## Run every fuzz target for 75 s, or FUZZTIME (half an hour)
	scripts/fuzz-smoke $(if $(filter file,$(origin FUZZTIME)),75s,$(FUZZTIME))

.PHONY: explore-smoke
explore-smoke: ## Visit every state of small simulated clusters (a minute); EXPLOREFLAGS='-homes.small one/loss' chooses one
	go test ./internal/verify/sim -run TestExplore -v -count=1 -timeout 1h -homes.large $(EXPLOREFLAGS)

.PHONY: sim
sim: ## Simulate 100,000 random clusters (minutes); SIMFLAGS='-homes.from N -homes.trace' traces one
	go test ./internal/verify/sim -run 'TestWorlds|TestEverywhere|TestSleep$$|TestCalls$$|TestLongCalls|TestGroupCalls' -v -timeout 24h -homes.worlds 100000 -homes.sleeps 20000 -homes.calls 5000 -homes.long 20000 -homes.groups 10000 -homes.mishaps 2 $(SIMFLAGS)
	go test ./internal/verify/sim -run TestCallMutants -timeout 1h -homes.edits
	go test ./internal/verify/sim -run 'TestCapacity$$' -v -timeout 1h -homes.crowds 200 $(SIMFLAGS)

# The test binary runs without `go test`, so that its tally is the last output. A run with STORYFLAGS leaves out the
# mutants, because it usually replays one story.
.PHONY: stories
stories: ## Judge the whole product in 2,000 random stories (minutes); STORYFLAGS='-stories.from N -stories.count 1 -stories.trace'
	$(if $(STORYFLAGS),,TEST_FULL=1 go test ./internal/verify/stories -run '^TestMutants$$' -v -timeout 1h -stories.edits)
	go test -c -o bin/stories.test ./internal/verify/stories
	@TEST_FULL=1 bin/stories.test -test.run '^TestStories$$' -stories.count 2000 $(STORYFLAGS)

.PHONY: cluster-test
cluster-test: ## Test clusters of real processes: restarts, partitions, bad peers, upgrades (FULL=1: for longer)
	go test ./internal/verify/fleet -count=1 $(VERBOSE) -timeout 45m -skip 'TestOlder|TestUpgradeAndBack$$' -fleet.size $(if $(FULL),full,short)

.PHONY: network-test
network-test: ## Test real nodes behind nginx and HAProxy in network namespaces (root; 20 minutes, or SCENARIO=drain)
	go test ./internal/verify/fleet -count=1 -v -timeout 1h -run 'TestNetwork$$/($(SCENARIO))/($(VIA))' \
		-fleet.network -fleet.commit '$(COMMIT)' $(NETWORKFLAGS)

.PHONY: compat
compat: sdk/js/node_modules/.package-lock.json ## Check the examples, SDKs, schemas, tickets, stores and nodes of the previous release with this commit (FULL=1: also its SDKs for phones)
	go test ./internal/core/call -run TestPromised
	TEST_POSTGRES=1 go test ./internal/storage/sqlstore -run "^Test(SQLite|PostgreSQL)$$/Samples"
	TEST_POSTGRES=1 go test ./internal/verify/fleet -count=1 $(VERBOSE) -timeout 2h -run 'TestOlder|OutsideTheCheckout' -fleet.size $(if $(FULL),full,short)
	$(MAKE) --no-print-directory upgrade-test

.PHONY: upgrade-test
upgrade-test: ## Upgrade a cluster of the previous release and roll it back, under load and with group calls (needs PostgreSQL; FULL=1: for longer)
	TEST_POSTGRES=1 go test ./internal/verify/fleet -count=1 $(VERBOSE) -timeout 30m -run 'TestUpgradeAndBack$$' -fleet.size $(if $(FULL),full,short)

.PHONY: trace-demo
trace-demo: ## Trace a call between two nodes, and print the trace
	go test ./internal/verify/fleet -count=1 -v -timeout 10m -run 'TestTrace$$' -fleet.size short

.PHONY: cluster-cost
cluster-cost: ## Measure CPU, bytes and messages per call on 1, 3 and 5 nodes
	go test ./internal/verify/fleet -count=1 -v -timeout 15m -run TestCost -fleet.size cost

.PHONY: overload
overload: ## Send a node twice the calls, and then twice the logins, that it can handle, and starve a cluster of CPU time (two processors, six minutes)
	go test ./internal/verify/fleet -count=1 -v -timeout 20m -run 'TestOverload|TestLoginOverload|TestStarvation' -fleet.size overload

.PHONY: largest
largest: ## Connect SOCKETS users (50,000 for each core, 200,000 at most), let a third talk, and kill a node (15 minutes)
	go test ./internal/verify/fleet -count=1 -v -timeout 1h -run TestLargest -fleet.size largest -fleet.sockets $(or $(SOCKETS),0)

.PHONY: crowd
crowd: crowd-changes crowd-overload crowd-loss ## Do the next three runs (CROWD sets their calls, CROWDFLAGS adds flags)

.PHONY: crowd-changes
crowd-changes: ## Hold 200,000 calls while a node joins, pauses, drains, joins again and is killed: none may end
	go run ./loadtest crowd --calls $(or $(CROWD),200000) --set-up-time 10m --require-all \
		--steps rest:1m,join:40s,pause:10s,rest:30s,drain:30s,join:40s,kill:90s $(CROWDFLAGS)

.PHONY: crowd-overload
crowd-overload: ## Ask two nodes for 400,000 calls: they may refuse some, and must lose none
	go run ./loadtest crowd --calls $(or $(CROWD),400000) --concurrency 1000 --set-up-time 5m \
		--steps rest:2m $(CROWDFLAGS)

.PHONY: crowd-loss
crowd-loss: ## Hold 30,000 calls and kill a node with devices: its calls must end in time, and no others
	go run ./loadtest crowd --calls $(or $(CROWD),30000) --nodes 3 --require-all \
		--steps rest:40s,kill-devices,rest:30s $(CROWDFLAGS)

.PHONY: zones
zones: ## Let fifty nodes on a fake clock grow, restart in waves and lose a zone during calls
	go test -count=1 -v -timeout 40m ./internal/verify/zones -nodes 50 -scenes 100 $(ZONESFLAGS)

.PHONY: moves
moves: ## Let devices move between bounded nodes in 300 random plans (minutes); MOVESFLAGS='-moves.from N -moves.count 1 -moves.trace'
	go test -count=1 -timeout 1h ./internal/verify/moves -run '^TestSearch$$' $(if $(MOVESFLAGS),-v) -moves.count 300 $(MOVESFLAGS)

.PHONY: deliveries
deliveries: ## Deliver events to a receiver with faults in 500 random plans (minutes); DELIVERIESFLAGS='-deliveries.from N -deliveries.count 1'
	go test -count=1 -timeout 1h ./internal/verify/deliveries -run '^TestSearch' -deliveries.count 500 $(DELIVERIESFLAGS)

.PHONY: platform-search
platform-search: ## Play 300 random days of the example platform (minutes); PLATFORMFLAGS='-search.from N -search.count 1'
	go test $(SEARCHES) -count=1 -timeout 1h ./examples/platform -run '^TestSearch$$' -search.faults -search.count 300 $(PLATFORMFLAGS)

.PHONY: rides-search
rides-search: ## Play 300 random days of the example of rides (minutes); RIDESFLAGS='-search.from N -search.count 1'
	go test $(SEARCHES) -count=1 -timeout 1h ./examples/rides -run '^TestSearch$$' -search.faults -search.count 300 $(RIDESFLAGS)

# GOGC=200 is the default of the node's command.
.PHONY: million
million: ## Hold a million calls for ten minutes, then add and kill a node (22 GB; CROWD sets the calls)
	go run ./loadtest crowd --calls $(or $(CROWD),1000000) --memory-per-call 22 --concurrency 128 \
		--set-up-time 30m --require-all --progress 15s --steps rest:1m,rest:10m,join:90s,kill:2m $(CROWDFLAGS)

.PHONY: million-history
million-history: ## Do the same with 200,000 calls, a history and a webhook, and judge the events and records (6 GB)
	go run ./loadtest crowd --calls $(or $(CROWD),200000) --memory-per-call 30 \
		--history --rate 500 \
		--set-up-time 30m --require-all --progress 15s --steps rest:1m,rest:10m,join:90s,kill:2m $(CROWDFLAGS)

.PHONY: million-ringing
million-ringing: ## Let a million calls ring across two nodes and expire (22 GB; RING must exceed the set-up's time)
	go run ./loadtest crowd --calls $(or $(CROWD),1000000) --memory-per-call 22 \
		--ring $(or $(RING),9m) --rate 2000 \
		--set-up-time $(or $(RING),9m) --require-all --progress 15s --steps rest:20s $(CROWDFLAGS)

# A node lets calls end by themselves for as long as STOP allows, so each rollout may take three times STOP.
.PHONY: million-rollout
million-rollout: ## Replace all three nodes under 100,000 calls that never end: none may be lost (CROWD, STOP)
	go run ./loadtest crowd --calls $(or $(CROWD),100000) --nodes 3 --memory-per-call 30 --concurrency 256 \
		--shutdown-timeout $(or $(STOP),10m) --max-wait 30s \
		--set-up-time 30m --require-all --progress 15s --steps rest:1m,roll,rest:3m $(CROWDFLAGS)

.PHONY: crowd-rollout
crowd-rollout: ## Replace all nodes under 100,000 calls of three minutes and 300,000 idle devices, then kill one (IDLE)
	go run ./loadtest crowd --calls $(or $(CROWD),100000) --nodes 3 --memory-per-call 30 --concurrency 256 \
		--idle $(or $(IDLE),300000) --call-length 3m --shutdown-timeout $(or $(STOP),10m) \
		--set-up-time 30m --require-all --progress 15s --steps rest:1m,roll,rest:2m,kill-node,rest:3m $(CROWDFLAGS)

.PHONY: crowd-upgrade
crowd-upgrade: ## Replace the previous release's nodes under 5,000 such calls and 15,000 idle devices (FROM)
	go run ./loadtest crowd --calls $(or $(CROWD),5000) --nodes 3 --memory-per-call 30 --concurrency 256 \
		--idle $(or $(IDLE),15000) --call-length 3m --shutdown-timeout $(or $(STOP),10m) \
		--first-commit $(or $(FROM),6d1b74f0) \
		--set-up-time 30m --require-all --progress 15s --steps rest:1m,roll,rest:3m $(CROWDFLAGS)

.PHONY: overload-smoke
overload-smoke: ## Send a node more calls at once than it takes, and check that none is lost
	go test ./internal/verify/fleet -count=1 -v -timeout 10m -run TestBurst -fleet.size overload-short

.PHONY: rolling-test
rolling-test: ## Restart three nodes under load as Kubernetes does, from the manifests (FULL=1: for longer)
	cd deploy/test && go test -count=1 $(VERBOSE) -timeout 20m -run TestRolling . -rolling $(if $(FULL),full -static,short)

WITH_HELM = ../../scripts/with-program helm:kubernetes-helm=4

.PHONY: k8s-test
k8s-test: ## Make calls on a real Kubernetes while pods come and go (root; SCENARIO=cached/rollout selects one)
	go mod download # the test builds the node where there is no network
	cd deploy/test && $(WITH_HELM) go test -count=1 -v -timeout 50m -exec "$$PWD/kubernetes/run" \
		-run '^TestKubernetes$$/^$(SCENARIO)' . -static

.PHONY: helm-upgrades
helm-upgrades: ## Upgrade a release of the chart to each documented value, with Helm 3 and 4 on a real API server (minutes)
	cd deploy/test && for helm in 3 4; do \
		PATH=$$(../../scripts/conda-folder kubernetes-helm=$$helm helm)/bin:$$PATH RINGFLEET_TEST_API_SERVER=1 \
			../../scripts/with-program kube-apiserver:kubernetes-server=1.34.3 ../../scripts/with-program etcd=3 \
			go test -count=1 -timeout 30m -run '^TestChartUpgrades$$/$(ONLY)' . || failed=1; \
	done; [ -z "$${failed-}" ]

.PHONY: deploy-test
# -count=1: Go's test cache does not see changes outside of the module.
# -vet=all: a separate go vet would analyze the packages of Kubernetes a second time.
deploy-test: ## Test the manifests, the Helm chart, the Dockerfile, the alerts and the dashboard (FULL=1: with the image's static build)
	go test ./deploy/monitoring
	cd deploy/test && $(WITH_HELM) go test -vet=all -count=1 -timeout 20m . $(if $(FULL),-static)

.PHONY: compose-test
compose-test: ## Start the services of deploy/compose as processes, and call through the balancer (needs HAProxy, PostgreSQL)
	PATH=$$PATH:/usr/sbin scripts/with-program docker-compose=5 go test ./deploy/compose -count=1 -compose

GORELEASER = scripts/with-program goreleaser=2 goreleaser

.PHONY: dist
dist: ## Build the files of a release into dist/: archives, the SDKs' packages and the chart (TAGGED=1: of a tag)
	NEXT_VERSION=$$(<VERSION) $(GORELEASER) release $(if $(TAGGED),--skip=publish,--snapshot) --clean --timeout 2h
	cp .cache/sdks/* dist/

.PHONY: dist-config
dist-config: ## Check the configuration of make dist, without building anything
	$(GORELEASER) check

.PHONY: dist-test
dist-test: dist ## Check the files of make dist, and make calls with them outside the checkout
	scripts/install-check dist
	cd sdk/js && npm run test:install -- ../../dist/ringfleet-*.tgz

.PHONY: first-hour
first-hour: ## Run the commands of docs/operators/start.md and README.md in a fresh clone
	scripts/first-hour

.PHONY: install-check
install-check: ## Install the last commit with go install from a git URL, and run it outside the checkout
	scripts/install-check

.PHONY: events-test
events-test: ## Test events with other libraries and a broker
	cd events/check && go vet . && go test .

.PHONY: push-test
push-test: ## Test push notifications against local servers and other people's libraries (ONLY=providers selects steps)
	@scripts/push-test '$(ONLY)'

.PHONY: media-test
media-test: ## Test the media and call screens of the SDKs for phones (needs the packages of .ci/run; QUICK=1, ONLY=dart)
	@QUICK='$(QUICK)' scripts/media-test '$(ONLY)'

.PHONY: server-test
server-test: ## Test try, init, ACME and the relay with browsers behind NATs (needs the packages of .ci/run; FULL=1: a long call)
	@FULL='$(FULL)' scripts/server-test '$(ONLY)'

.PHONY: chaos-smoke
chaos-smoke: ## Make calls while faults of every kind are injected into real nodes (two minutes)
	go run ./loadtest --chaos --users 120 --rate 40 --chaos-count 12 --chaos-longest 4s --chaos-every 3s --linger 10s \
		--chaos-backend --seed $(SEED)

.PHONY: chaos-broken
chaos-broken: ## The same on nodes whose recovery is broken: fails unless that is found within a minute
	go run ./loadtest --chaos --node-tags brokenrecovery --must-break --users 120 --rate 60 --duration 1m \
		--chaos-faults kill,crash --chaos-longest 2s --chaos-every 4s --linger 10s --seed $(SEED)

.PHONY: chaos
chaos: ## As chaos-smoke for ten minutes, with longer faults; also checks that the nodes free their memory
	go run ./loadtest --chaos --users 300 --rate 125 --duration 10m --chaos-every 8s --linger 30s \
		--chaos-idle $(or $(IDLE),3m) --chaos-backend --seed $(SEED)

.PHONY: chaos-three
chaos-three: ## Run make chaos with SEED and the two seeds after it, and print all summaries at the end
	@dir=$$(mktemp -d); failed=; \
	for seed in $$(seq $(SEED) $$(($(SEED) + 2))); do \
		$(MAKE) --no-print-directory chaos SEED=$$seed 2>&1 | tee $$dir/$$seed || failed="$$failed $$seed"; \
	done; \
	for file in $$dir/*; do sed -n '/^summary:/,$$p' $$file; echo; done; rm -r $$dir; \
	if [ -n "$$failed" ]; then echo "failed:$$failed"; exit 1; fi

# The faults of `make hold`: the kind, how long it lasts, and within what time after its start all callers should be
# answered. That time is only reported, because it depends on the machine.
HOLDS := crash,30s,5s kill,0s,5s pause,20s,15s

.PHONY: hold
hold: ## Kill, restart and pause a node while HOLD invitations ring: each must go on; reports the aim of 5 s (15 s)
	@go build -o bin/ ./cmd/node ./loadtest; failed=; \
	for hold in $(HOLDS); do \
		IFS=, read -r fault lasts aim <<< $$hold; \
		bin/loadtest --chaos --node-binary bin/node --hold $(HOLD) --users $$(($(HOLD) * 62 / 100)) --chaos-faults $$fault \
			--hold-lasts $$lasts --hold-aim $$aim --seed $(SEED) || failed="$$failed $$fault"; \
	done; \
	if [ -n "$$failed" ]; then echo "failed:$$failed"; exit 1; fi

.PHONY: bench
bench: $(if $(ONLY),,first-word) ## Measure the first word, and compare with nats-server, centrifuge and Kamailio (on an idle machine; ONLY='whole call, . node' selects, COMMIT=HEAD~1 compares)
	cd tools/beside && go run . --only '$(ONLY)' --commit '$(COMMIT)'

.PHONY: first-word
first-word: sdk/js/node_modules/.package-lock.json ## Measure the time from Accept until two browsers hear each other (needs Chromium; COMMIT=6d1b74f0 compares)
	cd sdk/js && npm run --silent bench -- $(if $(COMMIT),--beside $(COMMIT))

.PHONY: bench-smoke
bench-smoke: ## Run the comparison of make bench for some seconds, to see that it works (needs kamailio and kamailio-websocket-modules)
	cd tools/beside && go vet ./... && go run . --pairs 64 --warm 100ms --turn 150ms --rounds 2

.PHONY: features
features: ## Time each feature through each interface at two sizes (on an idle machine; ONLY='group|Member' and SDK=go,dart select)
	go test ./internal/verify/features -run '^$$' -bench 'Features/($(ONLY))' -benchtime 25x -timeout 1h -features.sdks '$(SDK)'

.PHONY: relay-bench
relay-bench: ## Measure the relay's CPU time per packet, and video calls per core (30 s, on an idle machine; RELAYED=50)
	go test ./internal/command/nodecmd -count=1 -v -run TestRelayCost -relay.calls $(or $(RELAYED),50)

.PHONY: benchmarks
benchmarks: ## Run the packages' benchmarks, BENCHTIME each
	go test -run '^$$' -bench '$(BENCH)' -benchmem -benchtime $(BENCHTIME) $(PKG)

.PHONY: measure
measure: ## Measure the figures of docs/operators/performance.md (half an hour, on an idle machine; QUICK=1: five minutes)
	scripts/measure $(if $(QUICK),--quick) $(RUNS)

.PHONY: cluster
cluster: ## Run NODES nodes on this machine as one cluster, until Ctrl-C
	@mkdir -p bin
	go build -o bin/node ./cmd/node
	bin/node --nodes $(NODES)

.PHONY: load-smoke
load-smoke: ## Make CALLS calls over WebSockets on a node of its own, and check every promise
	go run ./loadtest --self-host --calls $(CALLS) --users $(USERS) $(LOADFLAGS)

.PHONY: actor-coverage
actor-coverage: ## Count with Go's coverage that protoactor spawns, delivers and stops for every call
	scripts/actor-coverage

.PHONY: ci
ci: ## Run everything that CI runs
	bash .ci/run

NIGHTLY := test platforms install-check deploy-test js-load bench-smoke race explore-smoke sim stories fuzz cluster-test compat \
	network-test rolling-test k8s-test helm-upgrades overload-smoke overload largest hold chaos-broken chaos swift-sanitize js-install \
	dist-test js-firefox js-random js-long-call livekit-test media-test server-test swift kotlin conformance-mixed \
	conformance-attach zones moves deliveries platform-search rides-search js-sound js-hidden-tab screen-search \
	crowd-changes crowd-overload crowd-loss million million-history million-ringing million-rollout crowd-upgrade

.PHONY: nightly
nightly: ## Run what takes too long for CI: explorer, simulator, fuzz targets, real clusters, Kubernetes, faults (hours)
	@failed=; \
	for target in $(NIGHTLY); do \
		$(MAKE) --no-print-directory FULL=1 $$target || failed="$$failed $$target"; \
	done; \
	if [ -n "$$failed" ]; then echo "failed:$$failed"; exit 1; fi

.PHONY: nightly-list
nightly-list: ## Print the targets of make nightly; `make nightly NIGHTLY=sim` runs one of them
	@printf '%s\n' $(NIGHTLY)

.PHONY: clean
clean: ## Remove the files that make build and make dist write
	rm -rf bin dist
