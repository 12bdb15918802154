using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Tests;

public sealed class FieldExpiryTests
{
    private const long Second = 1_000_000;

    private readonly TestKeys _keys = new();

    public FieldExpiryTests()
    {
        _keys.Run("HSET h stays 1");
        _keys.Run("HSETEX h EX 100 FIELDS 1 goes 2");
        _keys.Events.Clear();
    }

    private IEnumerable<byte[]> Timers =>
        _keys.Stored.Select(key => key.Key).Where(key => PageKey.Is(key) && _keys.Find(key).ExpiresAt > 0);

    [Theory]
    [InlineData("HEXPIRE h 50 FIELDS 3 stays goes none", "*3 :1 :1 :-2", ":50 :50", "hexpire")]
    [InlineData("HEXPIRE h 50 NX FIELDS 2 stays goes", "*2 :1 :0", ":50 :100", "hexpire")]
    [InlineData("HPEXPIRE h 200000 GT FIELDS 2 stays goes", "*2 :0 :1", ":-1 :200", "hexpire")]
    [InlineData("HEXPIREAT h 1700000200 LT FIELDS 2 stays goes", "*2 :1 :0", ":200 :100", "hexpire")]
    [InlineData("HPEXPIREAT h 5 FIELDS 2 stays goes", "*2 :2 :2", ":-2 :-2", "hexpired del")]
    [InlineData("HPEXPIRETIME h FIELDS 2 stays goes", "*2 :-1 :1700000100000", ":-1 :100", "")]
    [InlineData("HPERSIST h FIELDS 3 stays goes none", "*3 :-1 :1 :-2", ":-1 :-1", "hpersist")]
    [InlineData("HGETEX h EX 7 FIELDS 2 stays none", "*2 $1 1 $-1", ":7 :100", "hexpire")]
    [InlineData("HGETEX h PERSIST FIELDS 1 stays", "*1 $1 1", ":-1 :100", "")]
    [InlineData("HGETDEL h FIELDS 2 goes goes", "*2 $1 2 $-1", ":-1 :-2", "hdel")]
    [InlineData("HSETEX h FXX KEEPTTL FIELDS 1 goes 3", ":1", ":-1 :100", "hset")]
    [InlineData("HSETEX h FNX EX 5 FIELDS 2 new 1 goes 3", ":0", ":-1 :100", "")]
    [InlineData("HSETEX h NX FIELDS 1 goes 3", ":0", ":-1 :100", "")]
    [InlineData("HSET h goes 3", ":0", ":-1 :-1", "hset")]
    [InlineData("HINCRBY h goes 1", ":3", ":-1 :100", "hincrby")]
    [InlineData("HEXPIRE h -1 FIELDS 1 goes", "-ERR invalid expire time in 'hexpire' command", ":-1 :100", "")]
    [InlineData("HGETEX h EX 1 PERSIST FIELDS 1 goes", "-ERR syntax error", ":-1 :100", "")]
    public void A_command_has_the_reply_times_and_events_of_Valkey(string command, string reply, string times, string events)
    {
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal($"*2 {times}", _keys.Run("HTTL h FIELDS 2 stays goes"));
        Assert.Equal(events, string.Join(' ', _keys.Events.Select(text => text[..^2])));
    }

    [Theory]
    [InlineData("HLEN h", ":1")]
    [InlineData("HGETALL h", "*2 $5 stays $1 1")]
    [InlineData("HMGET h goes stays", "*2 $-1 $1 1")]
    [InlineData("HSCAN h 0 COUNT 9999 NOVALUES", "*2 $1 0 *1 $5 stays")]
    [InlineData("HRANDFIELD h -2", "*2 $5 stays $5 stays")]
    [InlineData("HTTL h FIELDS 1 goes", "*1 :-2")]
    [InlineData("HDEL h goes", ":0")]
    [InlineData("SORT names BY nosort GET *->goes", "*1 $-1")]
    public void Expired_fields_stay_hidden_when_the_clock_goes_back(string command, string reply)
    {
        _keys.Run("RPUSH names h");
        Fill(500, seconds: 100);
        _keys.TimeOfDay += 100 * Second;
        Assert.Equal(reply, _keys.Run(command));
        _keys.TimeOfDay -= 50 * Second;
        Assert.Equal(reply, _keys.Run(command));
        _keys.Run("HSETEX h EX 1 FIELDS 1 new 1");
        Assert.Equal((":1", ":2", 501), (_keys.Run("HEXISTS h new"), _keys.Run("HLEN h"), _keys.ExpiredFields));
    }

    [Fact]
    public void A_hash_is_stored_until_its_last_field_expires_and_keeps_its_own_expiry()
    {
        (string Command, long StoredFor, long Shown)[] steps =
        [
            ("HDEL h stays", 100, -1), ("EXPIRE h 500 NX", 100, 500), ("HSET h stays 1", 500, 500), ("HDEL h stays", 100, 500),
            ("EXPIRE h 20", 20, 20), ("PERSIST h", 100, -1), ("EXPIRE h 300", 100, 300), ("SET h v KEEPTTL", 300, 300),
        ];
        foreach (var step in steps)
        {
            _keys.Run(step.Command);
            long storedFor = (_keys.Find("h"u8).ExpiresAt - _keys.TimeOfDay) / Second;
            Assert.Equal(step, (step.Command, storedFor, long.Parse(_keys.Run("TTL h")[1..])));
        }

        Assert.Equal(1, _keys.Count);
    }

    [Fact]
    public void Timers_follow_a_copy_and_a_new_name()
    {
        _keys.Run("COPY h copy");
        _keys.Run("RENAME h new");
        _keys.Events.Clear();
        _keys.TimeOfDay += 100 * Second;
        Sweep(bytes: 100);
        Assert.Equal(["hexpired copy", "hexpired new"], _keys.Events.Order());
        Assert.Equal(2, _keys.Count);
    }

    [Fact]
    public void Hiding_many_fields_writes_little_and_so_does_removing_one_among_many()
    {
        Fill(5000, seconds: 200);
        long before = _keys.WrittenBytes;
        _keys.TimeOfDay += 100 * Second;
        Sweep(bytes: 1 << 20);
        _keys.TimeOfDay += 100 * Second;
        Assert.Equal(":1", _keys.Run("HLEN h"));
        Assert.InRange(_keys.WrittenBytes - before, 1, 4000);
    }

    [Theory, InlineData(1, 8), InlineData(2, 300), InlineData(3, 300)]
    public void Random_changes_agree_with_a_dictionary_and_leave_no_page(int seed, int names)
    {
        var (random, model) = (new Random(seed), new Dictionary<string, long> { ["stays"] = long.MaxValue });
        _keys.Run("HDEL h goes");
        for (int step = 0; step < Loops.Of(3000); step++)
        {
            var (field, seconds, kind) = ($"field-{random.Next(names)}", random.Next(1, 9), random.Next(100));
            long at = _keys.TimeOfDay + seconds * Second;
            if (kind < 55) Check($"HSETEX h EX {seconds} FIELDS 1 {field} {new string('v', random.Next(250))}", (model[field] = at) > 0);
            else if (kind < 70) Check($"HSETNX h {field} v", model.TryAdd(field, long.MaxValue));
            else if (kind < 85) Check($"HDEL h {field}", model.Remove(field));
            else if (kind < 95) Check($"HEXISTS h {field}", model.ContainsKey(field));
            else if (kind < 98) Sweep(bytes: 50);
            else _keys.TimeOfDay += Second;

            model = model.Where(pair => pair.Value > _keys.TimeOfDay).ToDictionary();
            Assert.Equal($":{model.Count}", _keys.Run("HLEN h"));
            if (kind >= 95) Assert.Equal(model.Keys.Order(), _keys.Run("HKEYS h").Split(' ').Where(word => word.Length > 4).Order());
        }

        _keys.TimeOfDay += 9 * Second;
        Sweep(bytes: 1 << 20);
        Assert.Empty(Timers);
        _keys.Run(["HDEL", "h", .. model.Keys]);
        Assert.Equal(0, _keys.Count);

        void Check(string command, bool expected) => Assert.Equal(expected ? ":1" : ":0", _keys.Run(command));
    }

    [Fact]
    public void Deleting_the_last_visible_field_gives_up_the_hidden_ones()
    {
        Fill(200, seconds: 1);
        _keys.TimeOfDay += 100 * Second;
        Assert.Equal(":1", _keys.Run("HDEL h stays"));
        Assert.Equal(0, _keys.Count);
    }

    private void Fill(int fields, int seconds) =>
        _keys.Run($"HSETEX h EX {seconds} FIELDS {fields} {string.Join(' ', Enumerable.Range(0, fields).Select(i => $"f{i} v"))}");

    private void Sweep(int bytes)
    {
        foreach (byte[] timer in Timers.Where(timer => _keys.Find(timer).ExpiresAt <= _keys.TimeOfDay).ToList())
            Assert.Equal("+OK", _keys.Run("sweepfields", TestKeys.Text(timer), $"{bytes}"));
    }
}
