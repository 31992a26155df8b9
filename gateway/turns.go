package gateway

// Turns is a [Scheduler] with other names.
//
// Deprecated: use Scheduler.
type Turns interface {
	Help(tell func()) // DeliverAndRun
	Run(do func())    // Enqueue
	Settles() bool    // WillFlush
}

// turns adapts Turns to a Scheduler.
type turns struct{ Turns }

func (t turns) DeliverAndRun(deliver func()) { t.Help(deliver) }
func (t turns) Enqueue(f func())             { t.Run(f) }
func (t turns) WillFlush() bool              { return t.Settles() }
