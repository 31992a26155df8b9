// GCC's runtime has no ARC, so the tests on Linux include this file before every other. No object is freed there.

#import <Foundation/Foundation.h>

#undef __weak
#define __weak
#define weak assign
