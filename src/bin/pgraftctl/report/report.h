/*-------------------------------------------------------------------------
 *
 * report.h
 *	  pgraftctl report: one archive for a bug report, without secrets.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_REPORT_H
#define PGRAFTCTL_REPORT_H

#include "cli/command.h"
#include "cluster/cluster.h"

typedef struct CtlReportMember
{
	int			id;
	const char *name;			/* NULL = nobody has told it */
	const char *address;		/* where it was looked for last, or NULL */
	bool		is_address_known;	/* the cluster has recorded it */
	bool		is_witness;
	bool		is_local;		/* its files were read */
	PGconn	   *connection;		/* NULL if it does not answer */
	const char *absence;		/* why not */
} CtlReportMember;

typedef struct CtlReport
{
	char	   *name;			/* of the archive's only directory */
	const char *cluster;		/* NULL = not known */
	CtlReportMember members[CTL_MAX_ENDPOINTS]; /* ordered by id */
	int			n_members;
	int			n_unused_hosts; /* given or recorded, but no member answers */
	bool		has_hung_disk;	/* the local consensus directory must not be
								 * read */
	CtlList		files;			/* each name, and a buffer with its text */
	PQExpBuffer lacks;			/* a line for each missing part */
} CtlReport;

#define CTL_END_OF_MEMBERS(report) ((report)->members + (report)->n_members)

/* ---- report.c ---- */

extern const CtlCommand ctl_cmd_report;

/* ---- members.c ---- */

/* Returns the member with this id, which it adds if necessary.  Earlier results are then invalid. */
extern CtlReportMember *ctl_report_member(CtlReport *report, int id);

/* Returns a member's name and id, as in "db1 (member 1)". */
extern char *ctl_report_label(const CtlReportMember *member);

/*
 * Logs in to each member that the options lead to, directly or through other members.  `data_directory`
 * is that of a local member whose settings can be read, or NULL.  Warns of each failure.
 */
extern void ctl_reach_members(CtlReport *report, const CtlOptions *options, const char *data_directory);

/* ---- parts.c ---- */

/* Returns the buffer for a file in a member's directory. */
extern PQExpBuffer ctl_member_report_file(CtlReport *report, const CtlReportMember *member, const char *name);

/* Adds the files of a member that answers. */
extern void ctl_collect_parts(CtlReport *report, const CtlReportMember *member);

/* Adds the file with the differences between the members that have data. */
extern void ctl_collect_differences(CtlReport *report);

/* ---- tar.c ---- */

/* Returns the buffer for a file of the archive.  The first call for a name creates it. */
extern PQExpBuffer ctl_report_file(CtlReport *report, const char *name);

/* Returns false after an error message if the archive could not be written to this path, or to "-". */
extern bool ctl_check_report_path(const char *path);

/* Writes the archive, which must not exist.  Returns false after an error message, leaving no file. */
extern bool ctl_write_report(const CtlReport *report, const char *path);

#endif							/* PGRAFTCTL_REPORT_H */
