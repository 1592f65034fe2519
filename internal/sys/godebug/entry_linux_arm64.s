#include "go_asm.h"
#include "textflag.h"

// This follows entry_linux_amd64.s, which describes the stack.
TEXT elastic_etcd_entry(SB),NOSPLIT|NOFRAME,$0
	MOVD	0(RSP), R2
	ADD	$16, RSP, R8
	ADD	R2<<3, R8	// the pointer to the next variable
	MOVD	$0x3d47554245444f47, R9	// "GODEBUG="
variable:
	MOVD.P	8(R8), R10	// the position in its text
	CBZ	R10, done
	MOVD	(R10), R2
	CMP	R2, R9
	BNE	variable
position:
	MOVBU.W	1(R10), R2
	CBZ	R2, variable
	MOVD	(R10), R3
	MOVD	·removed+0(SB), R11	// the next name
	MOVD	·removed+8(SB), R12	// the bytes that are left of the names
name:
	MOVD.P	const_nameLength(R11), R2
	CMP	R2, R3
	BEQ	found
	SUBS	$const_nameLength, R12
	BGT	name
	B	position
found:
	MOVD	$const_mask, R2
	MOVB	R2, (R10)
	B	position
done:
	JMP	_rt0_arm64_linux(SB)
