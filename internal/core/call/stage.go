package call

// stage is where a leg is in its life. Only [leg.fire] changes it.
type stage uint8

const (
	ringing stage = iota + 1 // the invitation has not ended as accepted
	joining                  // the leg asks to take over its user's seat
	talking                  // the leg holds its user's seat
	vacant                   // the device's login is over, and the seat waits for a new leg
	ending                   // the call has ended, and the device does not know that yet
	ended                    // the device knows the end, or its login is over
	moved                    // another leg has taken the seat, and the device does not know that yet
	dropped                  // the home forgets the leg
)

// trigger is something that can change the stage of a leg.
type trigger uint8

const (
	onSeated      trigger = iota // the device has answered, or has got the seat that it asked for
	onVacated                    // the login has ended in a call that a new leg can join
	onCallEnded                  // this home or another one has ended the call
	onDeviceEnded                // the device has reported an end, or will never report the leg again
	onOutranked                  // a leg with a higher rank has the seat
	onDropped                    // the leg has nothing left to do, or a later home of the device has it
	triggers
)

// transitions has the next stage for each stage and trigger. A trigger without an entry does not change the stage.
var transitions = [...][triggers]stage{
	ringing: {onSeated: talking, onCallEnded: ending, onDropped: dropped},
	joining: {onSeated: talking, onDeviceEnded: dropped, onDropped: dropped},
	talking: {onVacated: vacant, onCallEnded: ending, onOutranked: moved, onDropped: dropped},
	vacant:  {onSeated: talking, onCallEnded: ended, onOutranked: dropped, onDropped: dropped},
	ending:  {onDeviceEnded: ended, onOutranked: moved, onDropped: dropped},
	ended:   {onOutranked: moved, onDropped: dropped},
	moved:   {onDropped: dropped},
	dropped: {},
}

// allows reports whether a trigger changes the stage.
func (st stage) allows(t trigger) bool { return transitions[st][t] != 0 }

// seated reports whether the user has a seat in a call that goes on.
func (st stage) seated() bool { return st == talking || st == vacant }

// over reports whether the call has ended while this leg had the seat.
func (st stage) over() bool { return st == ending || st == ended }

// fire applies a trigger.
func (l *leg) fire(t trigger) {
	if l.stage.allows(t) {
		l.stage = transitions[l.stage][t]
		l.changed()
	}
}
