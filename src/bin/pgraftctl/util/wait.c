/*-------------------------------------------------------------------------
 *
 * wait.c
 *	  Paces a polling loop: its deadline, its signals and its progress messages.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/wait.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#define FIRST_REPORT_MS 2000	/* a shorter wait needs no explanation */
#define MIN_REPORT_INTERVAL_MS 5000
#define MAX_REPORT_INTERVAL_MS 300000

static bool is_interrupted(const CtlWait *wait);

CtlWait
ctl_begin_wait(const char *what, int64 limit_ms, int poll_ms)
{
	CtlWait		wait = {.what = what, .poll_ms = poll_ms, .limit_ms = limit_ms};

	wait.began = wait.renewed = ctl_now_ms();
	wait.next_report = wait.began + FIRST_REPORT_MS;
	return wait;
}

bool
ctl_keep_waiting(CtlWait *wait)
{
	int			ms = (int) Min(wait->poll_ms, ctl_wait_left_ms(wait));

	if (ctl_wait_is_over(wait))
		return false;
	ctl_report_wait(wait);
	if (wait->ignores_signals)
		pg_usleep(ms * 1000L);
	else
		ctl_pause(ms);
	return !is_interrupted(wait);
}

void
ctl_renew_wait(CtlWait *wait)
{
	wait->renewed = ctl_now_ms();
}

bool
ctl_wait_is_over(const CtlWait *wait)
{
	return is_interrupted(wait) || ctl_wait_left_ms(wait) == 0;
}

static bool
is_interrupted(const CtlWait *wait)
{
	return ctl_end_requested && !wait->ignores_signals;
}

int64
ctl_waited_ms(const CtlWait *wait)
{
	return ctl_now_ms() - wait->began;
}

int64
ctl_wait_left_ms(const CtlWait *wait)
{
	int64		left = wait->limit_ms - (ctl_now_ms() - wait->renewed);

	return Max(left, 0);
}

void
ctl_report_wait(CtlWait *wait)
{
	int64		now = ctl_now_ms();
	int64		waited = now - wait->began;

	if (wait->what == NULL || now < wait->next_report)
		return;

	/* a wait of hours must not flood a service's log */
	wait->next_report = now + Min(Max(waited / 10, MIN_REPORT_INTERVAL_MS), MAX_REPORT_INTERVAL_MS);
	if (wait->limit_ms == CTL_NO_LIMIT || wait->renewed != wait->began)
		pg_log_info("waiting for %s: %d s so far", wait->what, (int) (waited / 1000));
	else
		pg_log_info("waiting for %s: %d of at most %d s", wait->what, (int) (waited / 1000),
					(int) ((wait->limit_ms + 999) / 1000));
	if (wait->reason != NULL)
		pg_log_info_detail("%s", wait->reason);
	ctl_end_error();
}
