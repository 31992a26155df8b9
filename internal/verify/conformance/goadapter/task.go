package main

import "context"

// A task runs a method of the SDK that blocks until the node answers. The next command must not wait for that answer,
// but it must not run before the request is sent either. So the task serves as the method's context. When the method
// calls Done on that context, the task knows that the method has begun to wait.
type task struct {
	context.Context
	waits    chan struct{} // receives a value when the method waits
	returned chan struct{} // closed when it has returned
	err      error         // valid after returned is closed
}

func (t *task) Done() <-chan struct{} {
	select {
	case t.waits <- struct{}{}:
	default:
	}
	return t.Context.Done()
}

// begin runs method in a goroutine, and returns when the method waits or has returned.
func begin(ctx context.Context, method func(context.Context) error) *task {
	t := &task{Context: ctx, waits: make(chan struct{}, 1), returned: make(chan struct{})}
	go func() {
		defer close(t.returned)
		t.err = method(t)
	}()
	t.next()
	return t
}

// next waits until the method waits once more, or has returned.
func (t *task) next() {
	select {
	case <-t.waits:
	case <-t.returned:
	}
}

// over reports whether the method has returned.
func (t *task) over() bool {
	select {
	case <-t.returned:
		return true
	default:
		return false
	}
}

// wait returns the method's error when it has returned.
func (t *task) wait() error {
	<-t.returned
	return t.err
}
