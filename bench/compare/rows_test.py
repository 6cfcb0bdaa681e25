"""Tests of the shared rows, their table, and the readers of Valgrind's profiles."""

import contextlib
import unittest
from unittest import mock

import cells
import compare
import rows
import summary_page
import valgrind
from servers import ClusterError


class RowsTest(unittest.TestCase):
    def test_rows_of_one_dataset_share_the_cluster_and_its_warm_up(self):
        env = cells.Environment(None, cells.Settings(), "", 0)
        table = rows.table(env.settings)
        with (mock.patch.object(env, "cluster", lambda _: contextlib.nullcontext(object())),
              mock.patch.object(rows, "warm_up") as warm_up):
            put, get, large = (env.warmed_cluster("kvd", table[name].dataset) for name in ("put/1x1", "hot/get", "large/put"))
        self.assertIs(put, get)
        self.assertIsNot(put, large)
        self.assertEqual(warm_up.call_count, 2)

    def test_the_cold_store_is_ten_times_the_caches(self):
        flags = rows.table(cells.Settings(cache_mib=300))["cold/get"].dataset.flags
        self.assertGreaterEqual(flags["keys"] * flags["value_size"], 3000 << 20)

    def test_no_row_repeats_the_key_sequence_of_another_row_or_round(self):
        seeds = [row.flags["seed"] for seed in (1, 2) for row in rows.table(cells.Settings(), seed).values()]
        self.assertEqual(len(seeds), len(set(seeds)))

    def test_gets_that_find_no_key_give_no_figure(self):
        cluster = mock.Mock()
        cluster.kvbench.load.return_value = {"ok_total": 9, "ops": {"get": {"missed": 2}}}
        with self.assertRaisesRegex(ClusterError, "2 gets found no key"):
            rows.run(cluster, rows.table(cells.Settings())["get/1x1"], {})

    def test_an_unknown_cell_is_refused(self):
        with self.assertRaisesRegex(SystemExit, "put/10x100"):
            compare.selected(["put/10x10"])

    def test_the_table_names_the_number_of_keys_that_was_measured(self):
        results = {"put/10x100": {"subject": [{"ops_per_s": 30}], "baseline": [{"ops_per_s": 10}]}}
        text = summary_page.table(results, cells.Settings(keys=5000), summary_page.SERVERS, with_goals=True)
        self.assertIn("| put 10 x 100, 5,000 keys | 30 | 10 | - | - | 3.00 | - | 5.0 |", text)

    def test_the_table_has_no_ratio_for_a_peer_whose_clients_failed(self):
        results = {"locks/50": {"subject": [{"ops_per_s": 3000}], "baseline": [{"ops_per_s": 9, "errors": 500}]}}
        text = summary_page.table(results, cells.Settings(), summary_page.SERVERS)
        self.assertIn("| hand-overs of 50 locks | 3,000 | - | - | - | - | - |", text)


class ValgrindTest(unittest.TestCase):
    def test_a_malloc_inside_operator_new_is_not_a_second_allocation(self):
        profile = ("fn=Put\ncfn=operator new(unsigned long)\ncalls=5 0\ncfn=malloc\ncalls=2 0\n"
                   "cfn=malloc_usable_size\ncalls=9 0\nfn=operator new(unsigned long)\ncfn=malloc\ncalls=5 0\n")
        self.assertEqual(valgrind.allocations(profile), 7)

    def test_a_profile_without_symbols_is_an_error_and_not_zero(self):
        with self.assertRaises(ClusterError):
            valgrind.allocations("fn=0x01\ncfn=0x02\ncalls=5 0\n")
