#include "textflag.h"

// func clone(number, a, b uintptr) (pid, errno uintptr)
TEXT ·clone(SB),NOSPLIT|NOFRAME,$0-40
	MOVQ	number+0(FP), AX
	MOVQ	a+8(FP), DI
	MOVQ	b+16(FP), SI
	POPQ	R12 // the child overwrites the return address on the shared stack
	SYSCALL
	PUSHQ	R12
	XORQ	BX, BX
	TESTQ	AX, AX
	JGE	done
	SUBQ	AX, BX
	XORQ	AX, AX
done:
	MOVQ	AX, pid+24(FP)
	MOVQ	BX, errno+32(FP)
	RET
