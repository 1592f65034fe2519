package netns

import (
	"bufio"
	"os"
	"strings"
)

// sent lists the states in which a TCP socket has no data left to send, in the notation of /proc/net/tcp: FIN_WAIT2,
// TIME_WAIT, CLOSE, LISTEN.
const sent = "05 06 07 0A"

// Sending counts the TCP connections from the namespace that have data to send. The kernel keeps sending the data of
// processes that have exited.
func (p *Port) Sending() (n int, err error) {
	err = p.visit(func() error {
		table, err := os.Open("/proc/thread-self/net/tcp")
		if err != nil {
			return err
		}
		defer table.Close()
		lines := bufio.NewScanner(table)
		for lines.Scan() {
			if columns := strings.Fields(lines.Text()); len(columns) > 3 && columns[3] != "st" && !strings.Contains(sent, columns[3]) {
				n++
			}
		}
		return lines.Err()
	})

	return n, err
}
