/* Random numbers of the system, for what must not be guessed or be the same twice. Any thread. */
#ifndef MADKV_ACTORS_RANDOM_H
#define MADKV_ACTORS_RANDOM_H

#include <stdint.h>

/* Never 0, which means "none" wherever one is kept. Ends the process if the system has none to give. */
uint64_t random_u64(void);

#endif
