/*-------------------------------------------------------------------------
 *
 * test_question.c
 *	  Only the member that was asked can answer, and only what it was asked.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_question.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/question.h"

#include "tap.h"

#define RANDOM UINT64CONST(0x1234567890abcdef)
#define OTHER_RANDOM UINT64CONST(0x0fedcba987654321)

int
main(void)
{
	PgraftQuestion question;
	uint64		token;

	memset(&question, 0, sizeof(question));
	ok(!pgraft_question_answered(&question, 0, 0), "an answer without a question does not count");
	ok(!pgraft_question_answered(&question, 2, PG_UINT64_MAX),
	   "an answer without a question does not count, whatever its token");

	pgraft_question_open(&question, 2, 7, RANDOM);
	token = question.token;
	ok(pgraft_question_token(token), "the token of a question is no operation's");
	ok(!pgraft_question_token(UINT64CONST(0xffffffff00000010)),
	   "the token of an operation is no question's");
	ok(pgraft_question_answered(&question, 2, token),
	   "the answer of the member that was asked counts");
	ok(!pgraft_question_answered(&question, 3, token),
	   "an answer of another member does not count, even with the right token");
	ok(!pgraft_question_answered(&question, 2, PG_UINT64_MAX),
	   "an answer with a constant for a token does not count");
	ok(!pgraft_question_answered(&question, 2, token ^ (UINT64CONST(1) << 40)),
	   "an answer with a guessed token does not count");

	pgraft_question_open(&question, 2, 7, OTHER_RANDOM);
	ok(pgraft_question_answered(&question, 2, token),
	   "a late answer counts when the same question was asked again");
	pgraft_question_open(&question, 2, 8, OTHER_RANDOM);
	ok(!pgraft_question_answered(&question, 2, token),
	   "an answer from an earlier term does not count");
	token = question.token;
	pgraft_question_open(&question, 3, 8, RANDOM);
	ok(!pgraft_question_answered(&question, 2, token),
	   "an answer does not count when another member was asked since");
	ok(!pgraft_question_answered(&question, 3, token),
	   "the member that was asked last cannot use the old token");
	ok(pgraft_question_answered(&question, 3, question.token),
	   "the answer of the member that was asked last counts");
	return tap_done();
}
