using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Cluster.Node.Verbs.Output;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Output;

public sealed class LineLogTests
{
    [Theory]
    [InlineData(false, @"^\S+Z warn  a: /db: one two\n$")]
    [InlineData(true, """^\{"time":"\S+Z","level":"WARN","msg":"/db: one two","db":"/db"}\n$""")]
    public void A_message_at_or_above_the_level_is_one_line(bool json, string line)
    {
        var reader = new SlowReader();
        using var log = new LineLog(new ServerOutput(reader, reader), LogLevel.Information, json);
        log.CreateLogger("a").LogDebug("below the level");
        log.CreateLogger("Microsoft.AspNetCore").LogInformation("a connection");
        log.CreateLogger("a").LogWarning("{Path}: {Text}", "/db", "one\ntwo");
        Assert.Matches(line, reader.Lines.Take());
    }

    [Fact]
    public void A_node_writes_its_name_the_source_and_the_fields_as_JSON()
    {
        var reader = new SlowReader();
        using var log = new LineLog(new ServerOutput(reader, reader), LogLevel.Information, json: true) { Node = "n" };
        log.CreateLogger("a").LogError(new IOException("why"), "{Term} {Rate} {Text}", 7L, double.NaN, "\"\n\e");
        var line = JsonNode.Parse(Assert.Single(reader.Lines.Take().TrimEnd().Split('\n')))!;
        var fields = line["fields"]!;
        Assert.Equal("ERROR n a", $"{line["level"]} {line["node"]} {line["source"]}");
        Assert.Equal((7, "NaN", "\"\n\e"), ((int)fields["Term"]!, (string)fields["Rate"]!, (string)fields["Text"]!));
        Assert.EndsWith("IOException: why", (string)line["msg"]!);
    }

    [Fact]
    public void An_unread_log_drops_lines_and_then_says_how_many()
    {
        const int Written = 11_000;
        var reader = new SlowReader();
        var log = new LineLog(new ServerOutput(reader, reader), LogLevel.Information);
        var source = log.CreateLogger("a");
        for (int i = 0; i < Written; i++) source.LogInformation("line");
        var read = reader.Lines.GetConsumingEnumerable().Take(100).ToList();
        source.LogInformation("last");
        while (!read[^1].EndsWith("last\n", StringComparison.Ordinal)) read.Add(reader.Lines.Take());
        log.Dispose();
        source.LogInformation("a line after the end does not throw");

        string[] lines = string.Concat(read).Split('\n');
        int dropped = lines.Where(line => line.Contains("were dropped")).Sum(line => int.Parse(line.Split(' ')[4]));
        Assert.InRange(dropped, 1, Written);
        Assert.Equal(Written, dropped + lines.Count(line => line.EndsWith("a: line", StringComparison.Ordinal)));
    }

    private sealed class SlowReader : StringWriter
    {
        public BlockingCollection<string> Lines { get; } = new(1);

        public override void Write(string? value) => Lines.Add(value!);
    }
}
