package history

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type kind string

const (
	put kind = "put"
	get kind = "get"
	cas kind = "cas"
)

var kinds = []kind{put, get, cas}

type input struct {
	kind            kind
	key, old, value string
}

type output struct {
	value   string // the result of a get; "" means that the key does not exist
	ok      bool   // the result of a compare-and-swap
	unknown bool
}

func perform(ctx context.Context, s Store, in input) (out output, err error) {
	switch in.kind {
	case put:
		err = s.Put(ctx, in.key, in.value)
	case get:
		out.value, _, err = s.Get(ctx, in.key)
	case cas:
		out.ok, err = s.CAS(ctx, in.key, in.old, in.value)
	}
	return out, err
}

// register is the model of one key. An operation with an unknown outcome is recorded as never returning, so if it did
// not take effect, the checker can order it after all others.
var register = porcupine.Model{
	Partition: partition,
	Init:      func() any { return "" },
	Step: func(state, in, out any) (bool, any) {
		return step(state.(string), in.(input), out.(output))
	},
	DescribeOperation: func(in, out any) string { return fmt.Sprintf("%+v -> %+v", in, out) },
}

func step(state string, in input, out output) (bool, any) {
	switch {
	case in.kind == put:
		return true, in.value
	case in.kind == get:
		return out.value == state, state
	case out.unknown:
		return true, swapped(state, in)
	default:
		return out.ok == (state == in.old), swapped(state, in)
	}
}

func swapped(state string, in input) string {
	if state == in.old {
		return in.value
	}
	return state
}

func partition(ops []porcupine.Operation) [][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, op := range ops {
		key := op.Input.(input).key
		byKey[key] = append(byKey[key], op)
	}
	var parts [][]porcupine.Operation
	for _, part := range byKey {
		parts = append(parts, part)
	}
	return parts
}

// checkTimeout is far more than a check needs: see worker.next.
const checkTimeout = 30 * time.Second

// Check stops the client and checks its history. On a failure it writes a visualization
// to the directory.
func (c *Client) Check(dir string) error {
	c.Stop()
	result, info := porcupine.CheckOperationsVerbose(register, c.ops, checkTimeout)
	if result == porcupine.Ok {
		return nil
	}
	file, err := os.CreateTemp(dir, "history-*.html")
	if err != nil {
		return fmt.Errorf("the history is %s, and no visualization was written: %w", result, err)
	}
	defer file.Close()
	err = porcupine.Visualize(register, info, file)
	return fmt.Errorf("the history is %s: %s (%v)", result, file.Name(), err)
}
