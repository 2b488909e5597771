// SM3 (GB/T 32905, 5.3) in eight lanes. MIX is P0 with 9 and P1 with 15.

// ROUND is the n-th from BX and CX on. It leaves the next A in d, and the next E in h.
#define ROUND(FF, GG, n, a, b, c, d, e, f, g, h) \
	ROL(12, a, Y8)                      \
	VPBROADCASTD (4*n)(CX), Y9          \
	VPADDD       Y8, Y9, Y9             \
	VPADDD       e, Y9, Y9              \
	ROL(7, Y9, Y9)                      \
	VMOVDQU      (32*n)(BX), Y11        \
	VPADDD       Y11, h, h              \
	VPXOR        (32*n+128)(BX), Y11, Y11 \
	VPADDD       Y11, d, d              \
	GG(e, f, g)                         \
	VPADDD       Y10, h, h              \
	VPADDD       Y9, h, h               \
	MIX(9, h)                           \
	FF(a, b, c)                         \
	VPADDD       Y10, d, d              \
	VPXOR        Y9, Y8, Y8             \
	VPADDD       Y8, d, d               \
	ROL(9, b, b)                        \
	ROL(19, f, f)

#define ROUNDS4(FF, GG) \
	ROUND(FF, GG, 0, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7) \
	ROUND(FF, GG, 1, Y3, Y0, Y1, Y2, Y7, Y4, Y5, Y6) \
	ROUND(FF, GG, 2, Y2, Y3, Y0, Y1, Y6, Y7, Y4, Y5) \
	ROUND(FF, GG, 3, Y1, Y2, Y3, Y0, Y5, Y6, Y7, Y4) \
	ADDQ $128, BX                                    \
	ADDQ $16, CX

// SM3_EXPAND leaves the 68 words W of the next block at DI.
#define SM3_EXPAND \
	LOAD_BLOCK                  \
	LEAQ    (16*32)(DI), BX     \
	LEAQ    (68*32)(DI), R14    \
expand:                         \
	VMOVDQU (-3*32)(BX), Y8     \
	ROL(15, Y8, Y8)             \
	VMOVDQU (-16*32)(BX), Y9    \
	XOR3((-9*32)(BX), Y9, Y8)   \
	MIX(15, Y8)                 \
	VMOVDQU (-13*32)(BX), Y9    \
	ROL(7, Y9, Y9)              \
	XOR3((-6*32)(BX), Y9, Y8)   \
	VMOVDQU Y8, (BX)            \
	ADDQ    $32, BX             \
	CMPQ    BX, R14             \
	JNE     expand

// SM3_BLOCK compresses the next block, with the constants at CX.
#define SM3_BLOCK \
	SM3_EXPAND                  \
	MOVQ    DI, BX              \
	LEAQ    (16*32)(DI), R14    \
early:                          \
	ROUNDS4(PARITY, PARITY)     \
	CMPQ    BX, R14             \
	JNE     early               \
	LEAQ    (64*32)(DI), R14    \
late:                           \
	ROUNDS4(MAJORITY, CHOICE)   \
	CMPQ    BX, R14             \
	JNE     late
