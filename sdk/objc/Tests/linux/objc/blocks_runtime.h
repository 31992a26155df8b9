// GNUstep includes this header when blocks are on, and GCC's runtime does not have it. Swift brings the functions.

void *_Block_copy(const void *block);
void _Block_release(const void *block);
