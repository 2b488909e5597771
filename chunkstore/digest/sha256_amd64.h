// SHA-256 (FIPS 180-4, 6.2.2) in eight lanes. The standard rotates to the right.

// BIG_SIGMA and SMALL_SIGMA leave their function of x in Y8.
#define BIG_SIGMA(p, q, r, x) \
	ROL((32-p), x, Y8)  \
	ROL((32-q), x, Y9)  \
	ROL((32-r), x, Y12) \
	XOR3(Y9, Y12, Y8)

#define SMALL_SIGMA(p, q, shift, x) \
	ROL((32-p), x, Y8)      \
	ROL((32-q), x, Y9)      \
	VPSRLD $(shift), x, Y12 \
	XOR3(Y9, Y12, Y8)

// SHA_ROUND is the n-th from BX and CX on. It leaves the next A in h, and the next E in d.
#define SHA_ROUND(n, a, b, c, d, e, f, g, h) \
	VPBROADCASTD (4*n)(CX), Y9    \
	VPADDD       (32*n)(BX), h, h \
	VPADDD       Y9, h, h         \
	CHOICE(e, f, g)               \
	VPADDD       Y10, h, h        \
	BIG_SIGMA(6, 11, 25, e)       \
	VPADDD       Y8, h, h         \
	VPADDD       h, d, d          \
	MAJORITY(a, b, c)             \
	VPADDD       Y10, h, h        \
	BIG_SIGMA(2, 13, 22, a)       \
	VPADDD       Y8, h, h

// SHA_EXPAND computes the n-th word from BX on.
#define SHA_EXPAND(n) \
	VMOVDQU (32*(n-15))(BX), Y10      \
	SMALL_SIGMA(7, 18, 3, Y10)        \
	VPADDD  (32*(n-16))(BX), Y8, Y11  \
	VPADDD  (32*(n-7))(BX), Y11, Y11  \
	VMOVDQU (32*(n-2))(BX), Y10       \
	SMALL_SIGMA(17, 19, 10, Y10)      \
	VPADDD  Y8, Y11, Y11              \
	VMOVDQU Y11, (32*n)(BX)

// SHA_BLOCK compresses the next block, with the constants at CX.
#define SHA_BLOCK \
	LOAD_BLOCK            \
	LEAQ (16*32)(DI), BX  \
	LEAQ (64*32)(DI), R14 \
expand:                   \
	SHA_EXPAND(0)         \
	SHA_EXPAND(1)         \
	SHA_EXPAND(2)         \
	SHA_EXPAND(3)         \
	ADDQ $(4*32), BX      \
	CMPQ BX, R14          \
	JNE  expand           \
	MOVQ DI, BX           \
rounds:                   \
	SHA_ROUND(0, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7) \
	SHA_ROUND(1, Y7, Y0, Y1, Y2, Y3, Y4, Y5, Y6) \
	SHA_ROUND(2, Y6, Y7, Y0, Y1, Y2, Y3, Y4, Y5) \
	SHA_ROUND(3, Y5, Y6, Y7, Y0, Y1, Y2, Y3, Y4) \
	SHA_ROUND(4, Y4, Y5, Y6, Y7, Y0, Y1, Y2, Y3) \
	SHA_ROUND(5, Y3, Y4, Y5, Y6, Y7, Y0, Y1, Y2) \
	SHA_ROUND(6, Y2, Y3, Y4, Y5, Y6, Y7, Y0, Y1) \
	SHA_ROUND(7, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y0) \
	ADDQ $(8*32), BX      \
	ADDQ $(8*4), CX       \
	CMPQ BX, R14          \
	JNE  rounds
