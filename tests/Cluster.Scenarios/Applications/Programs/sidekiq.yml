:concurrency: 2
:poll_interval_average: 0.5
