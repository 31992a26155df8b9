import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kotlin.collections.CollectionsKt;
import kotlinx.validation.api.KotlinSignaturesLoadingKt;

/** Prints the public API of the class files in the given folders. Kotlin's internal declarations are left out. */
class ListApi {
    public static void main(String[] folders) throws IOException {
        var classes = new ArrayList<InputStream>();
        for (var folder : folders) {
            try (var files = Files.walk(Path.of(folder))) {
                for (var file : files.filter(f -> f.toString().endsWith(".class")).toList()) {
                    classes.add(new ByteArrayInputStream(Files.readAllBytes(file)));
                }
            }
        }
        var all = KotlinSignaturesLoadingKt.loadApiFromJvmClasses(CollectionsKt.asSequence(classes), name -> true);
        var api = KotlinSignaturesLoadingKt.filterOutNonPublic(all, List.of("com.ringfleet.internal"), List.of());
        KotlinSignaturesLoadingKt.dump(api, System.out);
    }
}
