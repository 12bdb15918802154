using Cluster.Commands.Journals;

namespace Cluster.Commands.Tests;

public class JournalCommandTests
{
    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData("JOURNAL.LAST a b a")]
    [InlineData("JOURNAL.CLOSE a 5 b a")]
    [InlineData("JOURNAL.WAIT 1 a 2 b a 0 0")]
    public void A_partition_of_another_shard_is_refused(string command)
    {
        _keys.Shards = 2;
        Assert.StartsWith("CROSSSLOT", Assert.Throws<CommandLimitException>(() => _keys.Run(command)).Message);
        Assert.Empty(_keys.Stored);
    }

    [Fact]
    public void Only_database_0_has_journals()
    {
        _keys.Database = 1;
        Assert.Equal("-ERR journals are in database 0", _keys.Run("JOURNAL.LEASE p name holder 1000"));
    }

    [Theory]
    [InlineData(1, 40)]
    [InlineData(2, 1500)]
    [InlineData(3, 20_000)]
    public void A_series_matches_a_sorted_list_and_leaves_no_key_behind(int seed, int bytesMax)
    {
        var (random, model, page) = (new Random(seed), new SortedList<long, int>(), new ByteBuffer());
        const long first = 1L << 60;
        for (int step = 0; step < 4000 || model.Count > 0; step++)
        {
            var series = new Series(_keys.Keyspace);
            series.Open("p"u8, JournalKeys.All);
            long any = first + random.Next(3 * Math.Min(step, 4000) + 3), number = random.Next(10) == 0 ? any : first + 3 * step;
            if (random.Next(5) < (step < 4000 ? 4 : 1)) series.Set(number, new byte[model[number] = random.Next(bytesMax)]);
            else if (model.Count > 0 && model.Remove(number = model.Keys[random.Next(model.Count)])) series.Remove(number);

            long through = series.Read(any, any + 100, page, bytes: 3000);
            Assert.True(through == any + 100 || page.Length >= 3000);
            Assert.True(Expected(any, through).SequenceEqual(Entries(page)));
            page.Clear();
            series.ReadBack(any, page);
            var back = Entries(page);
            Assert.True(back.Count == 0 ? model.Count == 0 || model.Keys[0] > any : Expected(back[0].Number, any).SequenceEqual(back));
            series.Save();
            _keys.Keyspace.EndCommand();
        }

        Assert.Equal(0, _keys.Count);

        IEnumerable<(long, int)> Expected(long from, long to) =>
            Enumerable.Sequence(from, to, 1).Where(model.ContainsKey).Select(number => (number, model[number]));
    }

    [Fact]
    public void Events_share_their_keys_and_a_deletion_frees_those_of_the_indexes_too()
    {
        for (int i = 1; i <= 5000; i++) _keys.Run($"journal.append p 0 account-1 1 {i} 1 tag {new string('x', 100)}");
        Assert.InRange(_keys.Count, 1, 5000 / 6);
        for (int i = 128; i < 5000; i += 128) Assert.Equal($":{i}", _keys.Run("journal.delete p account-1 5000"));
        Assert.Equal(":5000", _keys.Run("journal.delete p account-1 5000"));
        Assert.Equal(3, _keys.Count); // the clock, the list of ids, and the id's highest number
        Assert.Equal("*1 :5000", _keys.Run("journal.last eaccount-1 p"));
    }

    [Fact]
    public void Only_the_stale_writes_of_a_command_fail_and_a_repetition_adds_nothing()
    {
        _keys.Run("journal.append p 0 a 2 1 0 x 2 0 y");
        string before = _keys.Run("journal.read p ea 0 9");
        Assert.StartsWith("*3 :0 :3 ", _keys.Run("journal.append p 0 a 1 2 0 z b 1 1 0 x a 2 1 0 x 2 0 y a 2 2 0 y 3 0 z"));
        Assert.Equal(before, _keys.Run("journal.read p ea 0 9"));
        Assert.Equal("*1 :1", _keys.Run("journal.last eb p"));
    }

    [Fact]
    public void A_read_with_REACHED_is_refused_by_a_replica_that_lacks_the_end_of_its_range()
    {
        _keys.Run("journal.append p 0 a 2 1 0 x 2 0 y");
        Assert.Equal(_keys.Run("journal.read p ea 0 2"), _keys.Run("journal.read p ea 0 2 reached"));
        Assert.StartsWith("BEHIND", Assert.Throws<CommandLimitException>(() => _keys.Run("journal.read p ea 0 3 REACHED")).Message);
    }

    [Fact]
    public void A_snapshot_appears_with_its_last_part_and_no_part_is_left_behind()
    {
        _keys.Run("journal.save p a 5 11 0 0 3 abandoned");
        _keys.Run("journal.save p a 5 11 0 1 3 abandoned");
        Assert.Equal("$0", _keys.Run("journal.list p a 9"));
        foreach (int part in new[] { 0, 1, 0, 2, 2, 0 }) Assert.Equal("+OK", _keys.Run($"journal.save p a 5 12 0 {part} 3 x{part}"));
        Assert.Equal((5, "$2 x1"), (_keys.Count, _keys.Run("journal.load p a 12 1")));
        Assert.Throws<CommandLimitException>(() => _keys.Run("journal.save p a 5 11 0 2 3 late"));
        _keys.Run("journal.save p a 5 13 0 0 1 newer");
        Assert.Equal(":0", _keys.Run("journal.drop p a 5 12"));
        Assert.Equal(":1", _keys.Run("journal.drop p a 5 13"));
        Assert.Equal(":13", _keys.Run("journal.save p a 5 12 0 0 3 late"));
        Assert.Equal("+OK", _keys.Run("journal.save p a 5 13 0 0 1 newer"));
        Assert.Equal(1, _keys.Count); // the highest token
    }

    [Fact]
    public void A_lease_lasts_from_its_renewal_and_is_never_shortened()
    {
        _keys.Run("journal.lease p n a 1000");
        _keys.TimeOfDay += 999_999;
        Assert.Equal(":1", _keys.Run("journal.lease p n a 1000"));
        Assert.Equal(":1", _keys.Run("journal.lease p n a 1"));
        _keys.TimeOfDay += 999_999;
        Assert.Equal(":0", _keys.Run("journal.lease p n b 0"));
        Assert.Equal(":0", _keys.Run("journal.lease p n b 1000"));
        _keys.TimeOfDay++;
        Assert.Equal(":1", _keys.Run("journal.lease p n b 1000"));
    }

    [Theory]
    [InlineData("append p 0 a 2 1 0 x")]
    [InlineData("append p 0 a 1 0 0 x")]
    [InlineData("append p 0 a 1 1 1 x")]
    [InlineData("append p 0 a 2 2 0 x 2 0 y")]
    [InlineData("append p 0 a 1 1 0 x b")]
    [InlineData("close a 9223372036854775807 p")]
    [InlineData("read p c 0 1")]
    [InlineData("wait 0 a 1 p 0 0")]
    [InlineData("save p a 1 1 0 1 1 x")]
    public void A_malformed_command_is_dropped(string command) =>
        Assert.StartsWith("ERR", Assert.Throws<CommandLimitException>(() => _keys.Run("journal." + command)).Message);

    [Fact]
    public void The_stored_keys_match_the_golden_file()
    {
        for (int i = 1; i <= 70; i++)
            _keys.Run($"journal.append p 0 id-{i % 2} 1 {i} {(i % 5 == 0 ? "2 t u" : "0")} the-body-of-event-{i}");
        _keys.Run("journal.delete p id-1 5");
        _keys.Run("journal.save p id-1 5 77 123456 0 1 whole");
        _keys.Run("journal.save p id-1 6 78 123457 0 2 half");
        _keys.Run("journal.lease p name holder 1000");
        var lines = _keys.Stored.Select(one => $"{Convert.ToHexString(one.Key)} {Convert.ToHexString(one.Value)}").Order();
        Assert.Equal(File.ReadLines(Path.Combine(AppContext.BaseDirectory, "fixtures", "journal-v1", "keys.hex")), lines);
    }

    [Fact]
    public void The_marks_of_a_deletion_and_a_migration_match_the_golden_file()
    {
        for (int i = 1; i <= 130; i++) _keys.Run($"journal.append p 0 a 1 {i} 0 x");
        _keys.Run("journal.trim p a 999");
        _keys.Run("journal.claim", "q", "", "m1 source");
        var marks = _keys.Stored.Where(one => JournalKeys.Split(one.Key, out _, out _) is JournalKeys.Deletion or JournalKeys.State);
        var lines = marks.Select(one => $"{Convert.ToHexString(one.Key)} {Convert.ToHexString(one.Value)}").Order();
        Assert.Equal(File.ReadLines(Path.Combine(AppContext.BaseDirectory, "fixtures", "journal-v1", "marks.hex")), lines);
        _keys.Run("journal.delete p a 130");
        Assert.Single(marks);
    }

    [Theory]
    [InlineData("import p m1 a 9 2 0 y")]
    [InlineData("delete p a 1 m1")]
    [InlineData("forget p a 8 m1")]
    [InlineData("save p a 1 1 0 0 1 x m1")]
    [InlineData("drop p a 1 1 m1")]
    [InlineData("append p 0 a 1 2 0 y")]
    [InlineData("trim p a 1")]
    [InlineData("last ea p")]
    public void A_migration_shuts_out_applications_and_its_predecessor(string command)
    {
        Assert.Equal(":1", _keys.Run("journal.claim", "p", "", "m1"));
        _keys.Run("journal.import p m1 a 7 1 0 x");
        Assert.Equal(":1", _keys.Run("journal.claim p m1 m2"));
        Assert.Equal(":0", _keys.Run("journal.claim p m1 v1"));
        Assert.Contains("migration", Assert.Throws<CommandLimitException>(() => _keys.Run("journal." + command)).Message);
    }

    [Fact]
    public void No_migration_or_late_erasure_gets_a_partition_that_an_application_has_changed()
    {
        _keys.Run("journal.claim", "p", "", "v1");
        _keys.Run("journal.append p 0 a 1 1 0 x");
        Assert.Equal((":0", ":0"), (_keys.Run("journal.claim p v1 m2"), _keys.Run("journal.claim", "p", "", "m2")));
        Assert.Throws<CommandLimitException>(() => _keys.Run("journal.erase 0 p"));
    }

    [Theory]
    [InlineData("ea")]
    [InlineData("tt")]
    public void A_read_from_disk_waits_only_for_the_way_to_its_first_entry(string series)
    {
        for (int i = 1; i <= 1000; i++) _keys.Run($"journal.append p 0 a 1 {i} 1 t <{i}>{new string('x', 300)}");
        var (fetched, all) = (new HashSet<string>(), new System.Text.StringBuilder());
        string missing = "";
        _keys.IsOnDisk = key => !fetched.Contains(missing = key);
        for (long through = 0, waits = 0; through < long.MaxValue; Assert.InRange(waits, 0, 6))
        {
            try
            {
                string reply = _keys.Run($"journal.read p {series} {through + 1} {long.MaxValue}");
                (through, waits) = (long.Parse(reply.Split(' ', 3)[1][1..]), 0);
                all.Append(reply);
            }
            catch (CommandInterruptedException)
            {
                _keys.Keyspace.Abandon();
                fetched.Add(missing);
                waits++;
            }
        }

        var numbers = System.Text.RegularExpressions.Regex.Matches($"{all}", @"<(\d+)>x").Select(one => int.Parse(one.Groups[1].Value));
        Assert.Equal(Enumerable.Range(1, 1000), numbers);
    }

    private static List<(long Number, int Bytes)> Entries(ByteBuffer page)
    {
        List<(long, int)> entries = [];
        for (var entry = default(SeriesEntry); entry.End < page.Length; entries.Add((entry.Number, entry.End - entry.ValueAt)))
            entry = SeriesEntry.At(page.Span, entry.End);
        return entries;
    }
}
