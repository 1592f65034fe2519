#include "go_asm.h"
#include "textflag.h"

// The kernel starts the program with argc on the stack, followed by the pointers to the arguments and by those to the
// variables. A null pointer ends each list. The program's path and a null word follow the text of the last variable,
// so it is safe to read a whole word at any of its bytes.
TEXT elastic_etcd_entry(SB),NOSPLIT|NOFRAME,$0
	MOVQ	0(SP), AX
	LEAQ	16(SP)(AX*8), R8	// the pointer to the next variable
	MOVQ	$0x3d47554245444f47, R9	// "GODEBUG="
variable:
	MOVQ	(R8), R10	// the position in its text
	ADDQ	$8, R8
	TESTQ	R10, R10
	JEQ	done
	CMPQ	(R10), R9
	JNE	variable
position:
	INCQ	R10
	CMPB	(R10), $0
	JEQ	variable
	MOVQ	·removed+0(SB), R11	// the next name
	MOVQ	·removed+8(SB), R12	// the bytes that are left of the names
name:
	MOVQ	(R11), AX
	CMPQ	(R10), AX
	JEQ	found
	ADDQ	$const_nameLength, R11
	SUBQ	$const_nameLength, R12
	JGT	name
	JMP	position
found:
	MOVB	$const_mask, (R10)
	JMP	position
done:
	JMP	_rt0_amd64_linux(SB)
