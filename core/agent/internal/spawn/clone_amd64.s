#include "textflag.h"

#define SYS_vfork 58

// func clone() (pid, errno uintptr)
TEXT ·clone(SB),NOSPLIT|NOFRAME,$0-16
	MOVQ	$SYS_vfork, AX
	POPQ	R12 // the child overwrites the return address on the shared stack
	SYSCALL
	PUSHQ	R12
	XORQ	BX, BX
	TESTQ	AX, AX
	JGE	done
	SUBQ	AX, BX
	XORQ	AX, AX
done:
	MOVQ	AX, pid+0(FP)
	MOVQ	BX, errno+8(FP)
	RET
