; The choice of a survivor, for clusters and logs of any size. Each claim is followed by its
; negation: "unsat" means that there is no counterexample. "sat" marks an example that
; exists. TestChoiceProofs runs this file with z3, and compares the definitions with Choose.

(define-fun quorum ((voters Int)) Int (+ (div voters 2) 1))
(define-fun recovers ((survivors Int) (voters Int)) Bool (< survivors (quorum voters)))
; Whether the log a is chosen rather than the log b, by their last terms and indexes.
(define-fun newer ((term-a Int) (last-a Int) (term-b Int) (last-b Int)) Bool
  (or (> term-a term-b) (and (= term-a term-b) (> last-a last-b))))

(declare-const n Int) ; voters
(declare-const s Int) ; survivors
(assert (<= 1 s n))

; A committed entry is on a quorum of the disks. If no recovery is needed, a survivor has it.
(push)
(assert (and (not (recovers s n)) (<= (+ s (quorum n)) n)))
(set-info :status unsat)
(check-sat)
(pop)

; Otherwise only the lost disks may have had it.
(push)
(assert (and (recovers s n) (<= (+ s (quorum n)) n)))
(set-info :status sat)
(check-sat)
(pop)

; The leader of a term has committed an entry of that term, and with it all before. Raft
; guarantees that each later leader has it, and that logs with the same last entry are the same.
; This is assumed here, and not proved.
(declare-const term Int)
(declare-const index Int)
(define-fun has ((last-term Int) (last Int)) Bool
  (or (> last-term term) (and (= last-term term) (>= last index))))

(declare-const term-a Int) ; the chosen survivor
(declare-const last-a Int)
(declare-const term-b Int) ; any other one
(declare-const last-b Int)

; The chosen survivor has each committed entry that another one has.
(push)
(assert (and (not (newer term-b last-b term-a last-a)) (has term-b last-b) (not (has term-a last-a))))
(set-info :status unsat)
(check-sat)
(pop)

; The longest log need not.
(push)
(assert (and (> last-a last-b) (>= last-b index) (has term-b last-b) (not (has term-a last-a))))
(set-info :status sat)
(check-sat)
(pop)
