package hookstate

// BackstopFlag, followed by the name of etcd's unit, is the whole command line of the backstop. That is the last
// command before etcd, which keeps it from starting without data unless a hook has allowed that. The line lacks the
// word apply, so that no release mistakes it for a hook.
const BackstopFlag = "--backstop="
