// Package doctor builds and prints the report of elastic-etcd doctor: past outages and incidents, Patroni's failovers,
// and current risks.
//
// Package diagnosis provides the recorded history and the current findings, and package incident finds the outages and
// their causes in that history. This package relates the results to Patroni, and formats them as text, JSON or HTML.
//
// The history consists of health samples, which elastic-etcd maintain takes of each host's member once a minute. A span
// is what a host has observed between two samples. Hosts keep their spans on disk, and upload them to etcd while there
// is a quorum. That shared history lets one host report on all.
//
//   - An outage is a period in which the cluster accepted no writes.
//   - An incident is an event with a cause, usually of one member, such as a slow disk. It may have caused an outage.
//   - A planned event is an incident that was intended, and has caused no outage.
//   - A risk is a problem of the present. Its urgency is now, soon or advice, and only the first two need action.
//
// An unadopted host, whose etcd elastic-etcd does not manage, usually has no history. Its report uses etcd's journal
// instead.
package doctor
