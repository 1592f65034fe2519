// Package fakesystemd answers on the system bus as systemd would, from the unit files below /etc and /run. It runs no
// command. It is for tests that need many states of a unit, and that have a root directory of their own.
package fakesystemd

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"
)

const socket = "/var/run/dbus/system_bus_socket"

// Serve listens until the end of the test. Each unit is inactive at first.
func Serve(t *testing.T) *Systemd {
	if err := os.MkdirAll(filepath.Dir(socket), 0o755); err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	s := &Systemd{states: map[string]SubState{}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return s
}

func (s *Systemd) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	authenticate(in, conn)

	for {
		call, err := dbus.DecodeMessage(in)
		if err != nil {
			return
		}
		_ = s.reply(call).EncodeTo(conn, binary.LittleEndian) // the next read fails too
	}
}

func authenticate(in *bufio.Reader, conn net.Conn) {
	for {
		switch line, err := in.ReadString('\n'); {
		case err != nil || line == "BEGIN\r\n":
			return
		case strings.HasPrefix(line, "AUTH EXTERNAL"):
			fmt.Fprint(conn, "OK 0123456789abcdef0123456789abcdef\r\n")
		case strings.Contains(line, "AUTH"):
			fmt.Fprint(conn, "REJECTED EXTERNAL\r\n")
		default:
			fmt.Fprint(conn, "ERROR\r\n")
		}
	}
}

// pathEscapes undoes the escaping of the characters that the names of our units have.
var pathEscapes = strings.NewReplacer("_2e", ".", "_2d", "-")

func (s *Systemd) reply(call *dbus.Message) *dbus.Message {
	headers := map[dbus.HeaderField]dbus.Variant{dbus.FieldReplySerial: dbus.MakeVariant(call.Serial())}
	reply := &dbus.Message{Type: dbus.TypeMethodReply, Headers: headers}
	path, _ := call.Headers[dbus.FieldPath].Value().(dbus.ObjectPath)

	switch call.Headers[dbus.FieldMember].Value() {
	case "AddMatch", "Reload": // each request reads the files anyway
		return reply
	case "Hello":
		reply.Body = append(reply.Body, ":1.1")
	case "GetUnitByPID":
		reply.Body = append(reply.Body, dbus.ObjectPath("/org/freedesktop/systemd1/unit/"+escapedOwnUnit()))
	case "GetAll":
		reply.Body = append(reply.Body, s.properties(pathEscapes.Replace(filepath.Base(string(path)))))
	default:
		reply.Type = dbus.TypeError
		headers[dbus.FieldErrorName] = dbus.MakeVariant("org.freedesktop.DBus.Error.UnknownMethod")
		return reply
	}

	headers[dbus.FieldSignature] = dbus.MakeVariant(dbus.SignatureOf(reply.Body...))
	return reply
}
