package etcdapi

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// etcd passes a request for its alarms through the raft log, as an entry that changes nothing. A Look uses
// that entry to see which members replicate the log. It normally asks only one server, and so creates only
// one entry, because each entry costs every member a disk write.

// needsLogEntry reports whether this server must be asked for the alarms before its member list counts as
// confirmed by a quorum. From etcd 3.5 on, it is enough to ask the leader. An older server returns its
// local member list, which is known to be current only after it has applied a new entry, so every server
// before 3.5 is asked.
func (a answer) needsLogEntry() bool {
	isLeaderInFullQuery := a.member == a.leader && !a.listOnly
	return isLeaderInFullQuery || !hasLinearizableMemberList(a.server)
}

// alarmResult is a server's response to a request for the alarms of all members.
type alarmResult struct {
	*clientv3.AlarmResponse
	err error
}

func (c v3Client) readAlarms(ctx context.Context) alarmResult {
	res, err := c.AlarmList(ctx)
	return alarmResult{res, err}
}

// addTo stores the alarms in the server's answer, or returns why the request failed.
func (a alarmResult) addTo(ctx context.Context, ans *answer) error {
	switch {
	case denialReason(a.err) != "":
		return a.err
	case a.err != nil:
		return fmt.Errorf("no quorum: %w", cause(ctx, a.err))
	}
	ans.alarms = map[joiner.ID][]string{}
	for _, r := range a.Alarms {
		id, kind := joiner.ID(r.MemberID), r.Alarm.String()
		if id == joiner.RecoveryAlarm {
			kind = joiner.AlarmRecovery
		}
		ans.alarms[id] = append(ans.alarms[id], kind)
	}
	return nil
}

// alarms returns the alarms on which all reporters (see acceptedList.reporters) agree. If the leader did not
// answer, the reporters may not have been asked for alarms yet, so they are asked now.
func (a *API) alarms(ctx context.Context, b acceptedList) (map[joiner.ID][]string, error) {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	var each []map[joiner.ID][]string
	for _, ans := range b.reporters() {
		if ans.api == "v3" && ans.alarms == nil {
			if err := a.listAlarmsAt(ctx, &ans); err != nil {
				return nil, err
			}
		}
		each = append(each, ans.alarms)
	}
	return commonAlarms(each), nil
}

func (a *API) listAlarmsAt(ctx context.Context, ans *answer) error {
	c, err := a.conns.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}
	return c.readAlarms(ctx).addTo(ctx, ans)
}

// commonAlarms returns the alarms that are in all lists.
func commonAlarms(each []map[joiner.ID][]string) map[joiner.ID][]string {
	all := map[joiner.ID][]string{}
	for id, kinds := range each[0] {
		for _, kind := range kinds {
			if !slices.ContainsFunc(each, func(l map[joiner.ID][]string) bool { return !slices.Contains(l[id], kind) }) {
				all[id] = append(all[id], kind)
			}
		}
	}
	return all
}

// nonMemberAlarms returns the alarms that were raised for IDs that are not in the member list.
func (b acceptedList) nonMemberAlarms(alarms map[joiner.ID][]string) []string {
	var kinds []string
	for id, raised := range alarms {
		if _, listed := memberOf(b.Members, id); !listed {
			kinds = append(kinds, raised...)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
