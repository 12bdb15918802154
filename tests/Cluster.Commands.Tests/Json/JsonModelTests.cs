using Cluster.Commands.Json;
using Cluster.Commands.Notes;
using Cluster.Commands.Table;
using Cluster.Scenarios.Clients;

namespace Cluster.Commands.Tests.Json;

/// <summary>Random commands beside a model, with documents that are spread at small sizes too.</summary>
public sealed class JsonModelTests
{
    [Theory, InlineData(4, 60), InlineData(40, 300), InlineData(SpreadValues.DefaultFlatBytesMax, 5000)]
    public void Replies_and_documents_equal_the_model_the_feed_rebuilds_them_and_no_page_is_left(int flatBytesMax, int longest)
    {
        for (int seed = 0; seed < Loops.Of(10); seed++)
        {
            var (keys, mirror) = (new TestKeys(seed) { Protocol = 2 + (seed % 2) }, new TestKeys(seed));
            (keys.Keyspace.JsonFlatBytesMax, keys.Keyspace.RemovedAtOnceMax, keys.Keyspace.Note.IsOn) = (flatBytesMax, 12, true);
            var generator = new JsonCommandGenerator(new Random(seed), keys.Protocol, longest);
            for (int step = 0; step < 400; step++)
            {
                var (command, expected) = generator.Next();
                string actual = keys.Run(command), shown = $"seed {seed}, step {step}: {string.Join(' ', command)}";
                Assert.True(expected.Replace('|', ' ').TrimEnd() == (actual[0] == '-' ? "-" : actual), $"{shown}\n{expected}\n{actual}");
                Follow(keys, mirror, command);
                string key = command[command[0] == "COPY" ? 2 : 1];
                string? text = generator.TextOf(key);
                Assert.True(text == TextOf(keys, key) && text == TextOf(mirror, key), $"{shown}\n{text}\n{TextOf(keys, key)}");
                Assert.Equal($":{text?.Length ?? 0}", keys.Run("JSON.DEBUG", "MEMORY", key));
                keys.SweepTrash(bytes: 100);
            }

            AssertNothingIsLeft(keys);
        }
    }

    [Theory, InlineData(""), InlineData("a\\\\b")]
    public void Many_changes_below_a_name_that_a_feed_cannot_give_note_the_document_once(string name)
    {
        var (keys, mirror) = (new TestKeys(1), new TestKeys(1));
        string document = $"{{\"{name}\":[{string.Join(',', Enumerable.Repeat(1, 5000))}]}}";
        foreach (var side in new[] { keys, mirror }) side.Run("JSON.SET", "k", "$", document);
        keys.Keyspace.Note.IsOn = true;
        string[] command = ["JSON.NUMINCRBY", "k", "$.*[*]", "1"];

        keys.Run(command);

        Assert.InRange(keys.Keyspace.Note.Length, document.Length, document.Length + 100);
        Follow(keys, mirror, command);
        Assert.Equal(document.Replace('1', '2'), TextOf(mirror, "k"));
    }

    private static string? TextOf(TestKeys keys, string key) => keys.Run("JSON.GET", key).Split(' ').ElementAtOrDefault(1);

    /// <summary>These keys note no deletions, which is the shard's part. So commands on whole keys are repeated instead.</summary>
    private static void Follow(TestKeys keys, TestKeys mirror, string[] command)
    {
        byte[] note = new byte[keys.Keyspace.Note.Length];
        keys.Keyspace.Note.WriteTo(note, table: 0, static (_, _) => 0);
        keys.Keyspace.Note.Clear();
        if (command[0] == "COPY" || (command[0] is "JSON.DEL" or "JSON.FORGET" && TextOf(keys, command[1]) is null)) mirror.Run(command);
        List<ReadOnlyMemory<byte>> arguments = [];
        for (var reader = new NoteReader(note[1..]); reader.TryNext(out var code, arguments); arguments.Clear())
        {
            if (code is NoteCode.Key or NoteCode.CopyFrom) continue;
            string[] words = [$"{code}".Replace("Json", "json."), command[1], .. arguments.Select(word => TestKeys.Text(word.Span))];
            Assert.NotNull(DataCommands.Find(TestKeys.Bytes(words[0])));
            Assert.DoesNotMatch(@"^(-|\$-1)", mirror.Run(words));
        }
    }

    /// <summary>A change in place must free each page by itself, where a deletion of the key would sweep them all.</summary>
    private static void AssertNothingIsLeft(TestKeys keys)
    {
        foreach (string key in JsonCommandGenerator.Keys) Assert.Equal("+OK", keys.Run("JSON.MERGE", key, "$", "1"));
        while (keys.SweepTrash(bytes: 1000)) keys.Events.Clear();
        keys.SweepMarkers();
        Assert.Equal(JsonCommandGenerator.Keys.Length, keys.Count);
    }
}
