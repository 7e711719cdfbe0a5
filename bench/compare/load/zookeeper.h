#pragma once
#include "load.h"

// The version that the reply to the last SET has named.
int last_written_version(const Connection *);
