package hookstate

// BackstopFlag, followed by the name of etcd's unit, is the whole command line of the backstop. It lacks the word
// apply, so that no release takes it for a hook.
const BackstopFlag = "--backstop="
