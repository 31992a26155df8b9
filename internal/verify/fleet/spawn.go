package fleet

import (
	"os/exec"
	"runtime"
	"sync"
)

// spawner starts processes on a thread that never exits. Linux sends the parent-death signal when the thread that
// started a process exits, not when the parent process does.
var spawner = sync.OnceValue(func() chan<- func() {
	todo := make(chan func())
	go func() { // runs until this process ends
		runtime.LockOSThread()
		for do := range todo {
			do()
		}
	}()
	return todo
})

// spawn starts a process that dies with this process. It binds the process to one processor, counted from 1, unless cpu
// is 0.
func spawn(command *exec.Cmd, cpu int) error {
	command.SysProcAttr = attributes()
	started := make(chan error)
	spawner() <- func() { started <- onProcessor(cpu, command.Start) }
	return <-started
}
