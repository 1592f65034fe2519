// Package outages causes outages on purpose, and checks that doctor reports the right time and cause. "make
// test" runs this suite alone, because the load of other tests would cause outages too.
package outages
