package storetest

import "github.com/sttts/elastic-etcd/discovery/server"

// totals checks that each token is counted once, with the number of initial members that it still
// needs.
func totals(s *suite) {
	count := func() server.Totals {
		s.Helper()
		t, err := s.Totals(s.ctx)
		if err != nil || t.Bytes <= 0 {
			s.Fatalf("%+v, %v", t, err)
		}
		return t
	}
	before := count()
	full, open := s.createToken(1), s.createToken(5)
	for _, id := range []string{"1", "2", "3"} { // the initial member, and two later hosts
		s.put(full, id)
	}
	s.put(open, "1")
	s.put(open, "2")
	var rest []string
	for range 150 { // more than fit into one etcd transaction
		rest = append(rest, s.createToken(2))
	}
	after := count()
	if after.Complete != before.Complete+1 || after.Incomplete != before.Incomplete+151 || after.Awaited != before.Awaited+3+300 {
		s.Errorf("%+v, then %+v", before, after)
	}
	for _, token := range append(rest, open) {
		if err := s.Delete(s.ctx, token); err != nil {
			s.Fatal(err)
		}
	}
	if after := count(); after.Complete != before.Complete+1 || after.Incomplete != before.Incomplete || after.Awaited != before.Awaited {
		s.Errorf("after the deletion: %+v, then %+v", before, after)
	}
}
