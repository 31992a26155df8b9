package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/device"
)

// TestVectorsAreCurrent compares the committed file with what would be written.
func TestVectorsAreCurrent(t *testing.T) {
	want, err := render()
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join("..", "..", "..", "sdk", "conformance", "machines.json"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Error("sdk/conformance/machines.json is not what the machines do; run `go generate ./internal/verify/vectors`")
	}
}

// TestEveryInput fails if a method changes a machine but occurs in no vector.
func TestEveryInput(t *testing.T) {
	local, err := walkLocal()
	if err != nil {
		t.Fatal(err)
	}
	remote, err := walkRemote()
	if err != nil {
		t.Fatal(err)
	}
	for _, side := range []struct {
		machine any
		walk    walk
	}{{&device.Local{}, local}, {&device.Remote{}, remote}} {
		inputs := fmt.Sprintf("%s", side.walk.Inputs)
		machine := reflect.TypeOf(side.machine)
		for i := range machine.NumMethod() {
			method := machine.Method(i)
			if method.Type.NumOut() == 0 || method.Type.Out(0) != reflect.TypeFor[device.Output]() {
				continue
			}
			name := strings.ToLower(method.Name[:1]) + method.Name[1:]
			if name == "notice" {
				name = "update" // as the TypeScript client calls it
			}
			if !strings.Contains(inputs, `"do":"`+name+`"`) {
				t.Errorf("no vector calls %s of %v: add it to sides.go, and to sdk/js/test/machine.test.ts", method.Name, machine)
			}
		}
	}
}
