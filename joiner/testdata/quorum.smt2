; The arithmetic of quorum.go, for clusters of any size. Each claim is followed by its
; negation: "unsat" means that there is no counterexample. "sat" marks an example that
; exists. TestQuorumProofs runs this file with z3, and compares the definitions with what
; the hosts decide in Go.

(define-fun quorum ((voters Int)) Int (+ (div voters 2) 1))
(define-fun keeps-quorum ((healthy Int) (voters-after Int)) Bool
  (and (> voters-after 0) (>= healthy (quorum voters-after))))

; When a host takes a step, in a cluster of n voters. Of these, h are healthy, and the others dead.
(define-fun adds ((h Int) (n Int)) Bool (keeps-quorum h (+ n 1)))
(define-fun promotes ((h Int) (n Int)) Bool (keeps-quorum (+ h 1) (+ n 1)))
(define-fun evicts ((h Int) (n Int)) Bool (and (< h n) (keeps-quorum h (- n 1))))
(define-fun leaves ((h Int) (n Int)) Bool (keeps-quorum (- h 1) (- n 1)))
(define-fun stops ((h Int) (n Int)) Bool (>= (- h 1) (quorum n)))
; A replacement removes the dead voter first, or first adds a learner beside it.
(define-fun removes-first ((h Int) (n Int)) Bool (and (evicts h n) (keeps-quorum h n)))
(define-fun adds-first ((h Int) (n Int)) Bool (and (evicts h n) (adds h n) (> n 3)))

(define-fun serves ((healthy Int) (voters Int)) Bool (> (* 2 healthy) voters))
(define-fun tolerance ((healthy Int) (voters Int)) Int (- healthy (quorum voters)))

(declare-const n Int)
(declare-const h Int)
(assert (and (>= n 1) (<= 0 h n)))

; A quorum is the smallest majority.
(push)
(assert (not (= (serves h n) (>= h (quorum n)))))
(set-info :status unsat)
(check-sat)
(pop)

; After one change, each quorum of the new list shares a member with each quorum of the old
; one. So there are never two leaders, and never two histories.
(push)
(assert (not (and (> (+ (quorum n) (quorum (+ n 1))) (+ n 1))
                  (> (+ (quorum n) (quorum (- n 1))) n))))
(set-info :status unsat)
(check-sat)
(pop)

; That is not so for two changes at once.
(push)
(assert (not (> (+ (quorum n) (quorum (+ n 2))) (+ n 2))))
(set-info :status sat)
(check-sat)
(pop)

; An add: the cluster serves before, and after also if the new member never starts.
(push)
(assert (adds h n))
(assert (not (and (serves h n) (serves h (+ n 1)))))
(set-info :status unsat)
(check-sat)
(pop)

; One to two: one voter cannot get a second one in this way. It can promote a learner.
(push)
(assert (not (and (not (adds 1 1)) (promotes 1 1))))
(set-info :status unsat)
(check-sat)
(pop)

; A promotion: the cluster serves after it. One that serves can always promote a healthy learner.
(push)
(assert (not (and (=> (promotes h n) (serves (+ h 1) (+ n 1)))
                  (=> (serves h n) (promotes h n)))))
(set-info :status unsat)
(check-sat)
(pop)

; evict: the cluster serves after it, and tolerates as many failures as before. One that serves
; can always evict a dead voter.
(push)
(assert (not (and (=> (evicts h n) (and (serves h (- n 1)) (>= (tolerance h (- n 1)) (tolerance h n))))
                  (=> (and (serves h n) (< h n)) (evicts h n)))))
(set-info :status unsat)
(check-sat)
(pop)

; leave: the others serve. It costs the tolerance of one failure at most.
(push)
(assert (leaves h n))
(assert (not (and (serves (- h 1) (- n 1)) (>= (tolerance (- h 1) (- n 1)) (- (tolerance h n) 1)))))
(set-info :status unsat)
(check-sat)
(pop)

; Remove first: the cluster serves after the removal, and the add is permitted then. So the
; replacement does not stop half way. The cluster still serves if the new member never starts.
(push)
(assert (removes-first h n))
(assert (not (and (serves h (- n 1)) (adds h (- n 1)) (serves h n))))
(set-info :status unsat)
(check-sat)
(pop)

; A cluster that serves can always replace a dead voter in this way.
(push)
(assert (and (serves h n) (< h n) (not (removes-first h n))))
(set-info :status unsat)
(check-sat)
(pop)

; Add first: the cluster serves beside the learner, after the removal and after the promotion, and
; both are permitted. It still serves if the promoted member fails at once.
(push)
(assert (adds-first h n))
(assert (not (and (serves h n) (evicts h n) (serves h (- n 1)) (promotes h (- n 1)) (serves (+ h 1) n))))
(set-info :status unsat)
(check-sat)
(pop)

; To add a voter beside a dead one could cost a cluster of three its quorum.
(push)
(assert (and (= n 3) (serves h n) (not (serves h (+ n 1)))))
(set-info :status sat)
(check-sat)
(pop)

; A stop: the others serve.
(push)
(assert (and (stops h n) (not (serves (- h 1) n))))
(set-info :status unsat)
(check-sat)
(pop)

; That answer is no lock: two hosts that ask at the same time may both hear yes, and then there
; is no quorum.
(push)
(assert (and (stops h n) (not (serves (- h 2) n))))
(set-info :status sat)
(check-sat)
(pop)
