using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Twins;

/// <summary>What one process runs.</summary>
/// <param name="Folder">For its files. It writes its steps to <see cref="StepsFile"/>, one in each line.</param>
internal sealed record Job(Servers Servers, string Folder, Round[] Rounds)
{
    private static readonly string[] Cultures = ["en-US", "tr-TR", "sv-SE"];

    public string StepsFile => Path.Join(Folder, "steps.jsonl");

    public static async Task RunAsync(string file)
    {
        var job = JsonSerializer.Deserialize<Job>(await File.ReadAllTextAsync(file))!;
        await using var output = new StreamWriter(job.StepsFile);
        foreach (var round in job.Rounds)
        {
            var program = Programs.All.Single(program => program.Name == round.Program);
            var run = new Run(round, job.Servers, job.Folder, step => output.WriteLine(JsonSerializer.Serialize(step)));
            CultureInfo.CurrentCulture = new(Cultures[round.Seed % Cultures.Length]);
            try
            {
                await program.RunAsync(run);
            }
            catch (Exception error)
            {
                run.Compare("the program", "ends", $"{error.GetType().Name}: {error.Message}", error.ToString());
            }
        }
    }
}

/// <summary>One program with one seed. It depends on no other round.</summary>
internal sealed record Round(string Program, int Seed)
{
    /// <summary>Such a program compares two sizes of data, and runs only on the subject.</summary>
    public bool MeasuresCosts => Program.EndsWith(".costs", StringComparison.Ordinal);

    [JsonIgnore]
    public bool HasRelease => !MeasuresCosts && Programs.All.Single(program => program.Name == Program).IsInRelease;

    public override string ToString() => $"{Program} seed {Seed}";
}
