package node

import (
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/tracing"
	"github.com/ringfleet/ringfleet/internal/outbound/livekit"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/files/certs"
	"github.com/ringfleet/ringfleet/push"
)

// Config configures a node. Package ringfleet documents the settings, checks them and sets the defaults.
type Config struct {
	Name string
	Boot uint64 // higher with each start of the node

	ClientAddress string       // "": none
	ClientCert    *certs.Files // nil: no TLS
	DemoPage      bool
	Development   bool // anybody on this machine may log in as any user
	Admin         Admin
	API           *API           // nil: none
	Cluster       *peers.Cluster // nil: the node is alone
	Balance       bool           // move devices to other nodes while this node has more than its share

	ServeTURN func(conn *tls.Conn, first []byte) // nil: ClientAddress serves only HTTP

	Gateway gateway.Config
	Session session.Config
	Events  events.Config
	Push    push.Config
	Trace   tracing.Config
	LiveKit *livekit.Settings // nil: none

	Store            *sqlstore.Store // nil: none
	HistoryRetention time.Duration   // 0: no history
	DefaultRetention bool            // nobody has chosen HistoryRetention
	HistoryOwner     string          // the cluster's name in the store
	HistoryConfirm   string
	DeploymentID     string
	SpoolDir         string

	CallGrace              time.Duration
	PresenceActivity       bool
	NoMediaTimeout         time.Duration
	TicketKeys, GossipKeys [][]byte

	MaxHomes, MaxInvitations int
	MaxOutcomes              int // 0: the default; negative: the node stores none

	Metrics prometheus.Registerer // an additional registry for the node's metrics, or nil

	Collectors []prometheus.Collector // further metrics that the node serves
	Logger     *slog.Logger
	WallClock  func() time.Time
	// Ended, if set, is called when an invitation has ended. It must not block.
	Ended func(homes.Stage)
	// Status returns a state as operators see it, to be encoded as JSON.
	Status func(State) any
}

// Admin configures the address for operators.
type Admin struct {
	Address     string // "": none
	TokensFile  string // "": none
	Insecure    bool
	OpenMetrics bool
	NoPage      bool
}

// API configures the API for back ends and operators.
type API struct {
	Address    string // "": none, unless there is a Listener
	Listener   net.Listener
	TokensFile string       // "": only a development node serves requests, and only for this machine
	Cert       *certs.Files // if nil, the field TLS applies
	TLS        *tls.Config  // nil: no TLS
	Rate       float64
}
